package com.github.deltaskip.spark;

import io.delta.storage.S3SingleDriverLogStore;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.util.Iterator;
import java.util.UUID;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FSDataOutputStreamBuilder;
import org.apache.hadoop.fs.Options.CreateFileOptionKeys;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.s3a.Constants;
import org.apache.hadoop.fs.s3a.RemoteFileChangedException;

/**
 * A log store that lets S3 decide which of several writers gets a version. It creates commits with a conditional PUT
 * (If-None-Match), so it never replaces the commit of another writer. Before 4.5, Delta's default for S3 checks
 * whether the file exists and then overwrites it.
 */
public class S3ConditionalLogStore extends S3SingleDriverLogStore {
  private static final String CONDITION = CreateFileOptionKeys.FS_OPTION_CREATE_CONDITIONAL_OVERWRITE;
  // By this metadata of a commit, other writers see that it was conditional. Delta 4.5 uses the same name.
  private static final String WRITE_ID = Constants.FS_S3A_CREATE_HEADER + ".delta-log-store-write-id";

  public S3ConditionalLogStore(Configuration conf) {
    super(conf);
  }

  @Override
  public void write(Path path, Iterator<String> actions, Boolean overwrite, Configuration conf) throws IOException {
    if (overwrite) {
      super.write(path, actions, true, conf);
      return;
    }
    FSDataOutputStreamBuilder<?, ?> file = path.getFileSystem(conf).createFile(path).recursive();
    file.must(CONDITION, true); // build() fails if the file system doesn't know the option, as before hadoop-aws 3.4.2
    file.must(WRITE_ID, UUID.randomUUID().toString());
    FSDataOutputStream out = file.build();
    if (!out.hasCapability(CONDITION)) {
      throw new IOException(path + ": the file system's settings turn off conditional PUTs, which commits require");
    }
    while (actions.hasNext()) {
      out.write((actions.next() + "\n").getBytes(StandardCharsets.UTF_8));
    }
    try {
      out.close(); // Creates the file. After an earlier exception the stream stays open, so that no partial commit appears.
    } catch (RemoteFileChangedException e) { // status 412
      throw (IOException) new FileAlreadyExistsException(path.toString()).initCause(e);
    }
  }
}

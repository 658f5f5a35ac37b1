import java.io.BufferedReader;
import java.io.File;
import java.io.InputStreamReader;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.permission.FsPermission;
import org.apache.hadoop.hdfs.MiniDFSCluster;
import org.apache.hadoop.hdfs.MiniDFSNNTopology;

/**
 * Runs Hadoop's HDFS on the loopback interface, with two name nodes. The arguments are a folder for the data, and the
 * number of files in a page of a listing. It prints the name nodes' HTTP ports, and the port of the first one for other
 * clients. Each line of input makes the other name node active; the end of the input ends the cluster.
 */
public class MiniCluster {
    public static void main(String[] args) throws Exception {
        Configuration conf = new Configuration();
        conf.setBoolean("dfs.permissions.enabled", true);
        conf.setInt("dfs.ls.limit", Integer.parseInt(args[1]));
        MiniDFSCluster cluster = new MiniDFSCluster.Builder(conf, new File(args[0]))
                .nnTopology(MiniDFSNNTopology.simpleHATopology()).numDataNodes(1).build();
        cluster.waitActive();
        int active = 0;
        cluster.transitionToActive(active);
        cluster.getFileSystem(active).setPermission(new Path("/"), new FsPermission((short) 0777));
        System.out.println("ready " + cluster.getNameNode(0).getHttpAddress().getPort() + " " + cluster.getNameNode(1).getHttpAddress().getPort()
                + " " + cluster.getNameNode(0).getNameNodeAddress().getPort());
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        while (in.readLine() != null) {
            cluster.transitionToStandby(active);
            active = 1 - active;
            cluster.transitionToActive(active);
            System.out.println("active " + active);
        }
        cluster.shutdown();
        System.exit(0);
    }
}

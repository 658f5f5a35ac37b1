package azurestore

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/streaming"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"

	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/logstore"
)

// parts is a list of blocks that no blob has yet. It implements [objects.Parts].
type parts struct {
	b      *backend
	plan   objects.Plan
	client *blockblob.Client

	mu     sync.Mutex
	staged int // the highest number so far
}

func (b *backend) Begin(_ context.Context, plan objects.Plan) (objects.Parts, error) {
	return &parts{b: b, plan: plan, client: b.container.NewBlockBlobClient(plan.Key)}, nil
}

// blockID has the same length for all uploads, because all ids of a blob must have one length.
func (p *parts) blockID(number int) string {
	return base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "%s%08d", p.plan.ID, number))
}

func (p *parts) Send(ctx context.Context, number int, data []byte) error {
	_, err := p.client.StageBlock(once(ctx), p.blockID(number), streaming.NopCloser(bytes.NewReader(data)), nil)
	if err == nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.staged = max(p.staged, number)
	}
	return objects.PartError(status(err), p.b.explain(err, "w"))
}

// Finish creates the blob. S3 and Google finish an upload only once, but Azure commits the same blocks again. A late
// copy of that request would change the ETag which readers demand, so a new data file gets a condition.
func (p *parts) Finish(ctx context.Context, c objects.Condition) error {
	if c == objects.IfAbsent || !filename.Unique(p.plan.Key) {
		return p.commit(ctx, c)
	}
	if err := p.commit(ctx, objects.IfAbsent); !errors.Is(err, logstore.ErrExists) {
		return err
	}
	if own, err := p.Landed(ctx); own || err != nil {
		return err
	}
	return p.commit(ctx, objects.Always)
}

func (p *parts) commit(ctx context.Context, c objects.Condition) error {
	p.mu.Lock() // the second copy of a part may still return
	ids := make([]string, p.staged)
	p.mu.Unlock()
	for i := range ids {
		ids[i] = p.blockID(i + 1)
	}
	_, err := p.client.CommitBlockList(once(ctx), ids, &blockblob.CommitBlockListOptions{
		AccessConditions: conditions(c), Metadata: map[string]*string{objects.UploadIDKey: &p.plan.ID},
	})
	// Another writer that commits the blob discards these blocks (Put Block, "Remarks"), so the loser of a race may be
	// told that they are missing. Landed tells that from an earlier request of this upload that has succeeded.
	if c == objects.IfAbsent && bloberror.HasCode(err, bloberror.InvalidBlockList) {
		switch own, failure := p.Landed(ctx); {
		case failure == nil && own:
			return nil
		case failure == nil:
			return objects.WriteError(http.StatusPreconditionFailed, c, err)
		}
	}
	return p.b.writeError(c, err)
}

func (p *parts) Landed(ctx context.Context) (bool, error) {
	properties, err := p.b.properties(ctx, p.plan.Key)
	for name, id := range properties.Metadata {
		if strings.EqualFold(name, objects.UploadIDKey) {
			return value(id) == p.plan.ID, nil
		}
	}
	return false, err
}

// Release has nothing to do. Azure has no request that deletes uncommitted blocks, and drops them after a week.
func (*parts) Release(context.Context) error { return nil }

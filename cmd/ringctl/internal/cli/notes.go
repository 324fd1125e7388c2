package cli

import (
	"context"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// explainWithin bounds the wait for notes, which a command can do without.
const explainWithin = 4 * time.Second

// ExplainBucket prints what the members can tell about a bucket in which a command has found nothing. It ignores errors.
func (s *Session) ExplainBucket(ctx context.Context, c *client.Client, bucketType, bucket string) {
	ctx, cancel := context.WithTimeout(ctx, explainWithin)
	defer cancel()
	got, _ := ringdv1.NewNotesClient(c.Conn()).ExplainBucket(ctx, &ringdv1.ExplainBucketRequest{BucketType: bucketType, Bucket: []byte(bucket)})
	for _, note := range got.GetNotes() {
		s.Note(note)
	}
}

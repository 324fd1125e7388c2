package client

// Bucket is a namespace of keys. A bucket need not be created, and a Bucket need not be closed.
// Goroutines may share it.
type Bucket struct {
	c                *Client
	bucketType, name string
	isAll            bool // see BucketType.AllBuckets
}

// BucketType names a bucket type: the properties that all its buckets share.
type BucketType struct {
	c    *Client
	name string
}

// Bucket returns the bucket with the given name, of the default type. A name may contain any bytes.
func (c *Client) Bucket(name string) *Bucket { return c.BucketType(defaultBucketType).Bucket(name) }

// BucketType returns the bucket type with the given name. It has to exist in the cluster when it is used.
func (c *Client) BucketType(name string) *BucketType {
	if name == "" {
		name = defaultBucketType
	}
	return &BucketType{c: c, name: name}
}

// Bucket returns the bucket with the given name, of type t.
func (t *BucketType) Bucket(name string) *Bucket {
	return &Bucket{c: t.c, bucketType: t.name, name: name}
}

// AllBuckets stands for all buckets of type t, in [Client.Changes] and [Client.DeleteGroup]. Its name is
// empty, and requests for keys refuse it.
func (t *BucketType) AllBuckets() *Bucket { return &Bucket{c: t.c, bucketType: t.name, isAll: true} }

// Name returns the name of the bucket type.
func (t *BucketType) Name() string { return t.name }

// Name returns the name of the bucket.
func (b *Bucket) Name() string { return b.name }

// Type returns the name of the bucket's type.
func (b *Bucket) Type() string { return b.bucketType }

// head returns the header for a request about key. The argument name is the operation, such as
// "get".
func (b *Bucket) head(name, key string) opHeader {
	return opHeader{
		name:       name,
		key:        objectKey{bucketType: b.bucketType, bucket: b.name, key: key},
		size:       len(b.bucketType) + len(b.name) + len(key),
		invalidErr: checkTexts(textField{"bucket_type", b.bucketType}),
	}
}

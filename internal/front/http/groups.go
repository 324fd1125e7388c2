package http

import (
	"encoding/base64"
	"net/http"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

var groupRoutes = slices.Concat(
	routesOfGroup("", "buckets/{bucket}/groups/{group}"),
	routesOfGroup("OfAllBuckets", "groups/{group}"),
	[]route{{
		id:      "listGroups",
		summary: "List the groups that read feeds",
		method:  http.MethodGet,
		path:    "groups",
		serve:   listGroups,
		responses: []responseSpec{{
			status:  http.StatusOK,
			doc:     "The groups of the buckets that the caller may read.",
			content: groupList{},
		}},
	}},
)

func routesOfGroup(idSuffix, path string) []route {
	return []route{
		{
			id:      "pollGroup" + idSuffix,
			summary: "Confirm a reader's last batch of changes, and get the next",
			method:  http.MethodPost,
			path:    path + "/poll",
			typed:   true,
			params:  []*param{paramReader, paramGroupFrom, paramPollWait, paramReaderTTL, paramJSON},
			body:    bodySpec{handledBatch{}, positionLimit},
			serve:   pollGroup,
			responses: []responseSpec{{
				status:  http.StatusOK,
				doc:     "The next batch, which may have no changes.",
				content: changeBatch{},
			}},
		},
		{
			id:        "renewReader" + idSuffix,
			summary:   "Let a reader keep its partitions while it handles a batch",
			method:    http.MethodPost,
			path:      path + "/renew",
			typed:     true,
			params:    []*param{paramReader, paramReaderTTL},
			body:      bodySpec{handledBatch{}, positionLimit},
			serve:     renewReader,
			responses: []responseSpec{{status: http.StatusOK, doc: "The outcome. The batch is not confirmed.", content: readerRenewal{}}},
		},
		{
			id:      "leaveGroup" + idSuffix,
			summary: "Confirm a reader's last batch of changes, and free its partitions",
			method:  http.MethodPost,
			path:    path + "/leave",
			typed:   true,
			writes:  true,
			params:  []*param{paramReader},
			body:    bodySpec{handledBatch{}, positionLimit},
			serve:   leaveGroup,
			responses: []responseSpec{{
				status:  http.StatusOK,
				doc:     "The reader is not in the group.",
				content: removal{},
			}},
		},
		{
			id:        "deleteGroup" + idSuffix,
			summary:   "Delete a consumer group that has no readers",
			method:    http.MethodDelete,
			path:      path,
			typed:     true,
			writes:    true,
			serve:     deleteGroup,
			responses: []responseSpec{{status: http.StatusOK, doc: "The group does not exist.", content: removal{}}},
		},
	}
}

var (
	paramReader = &param{
		name:     "reader",
		schema:   text,
		required: true,
		doc:      "The reader's name, which no other reader of the group may have.",
		set:      func(o *requestOptions, v string) error { o.reader = v; return needText(v) },
	}
	paramGroupFrom = &param{
		name:   paramFrom.name,
		schema: text,
		doc:    "Where a new group begins: with every key (start, the default), or with later changes (now).",
		set: func(o *requestOptions, v string) error {
			if paramFrom.set(o, v) != nil {
				return errUse("now or start: the cluster keeps the positions of a group")
			}
			return nil
		},
	}
	paramPollWait = &param{
		name: "wait", schema: text, doc: "How long to wait for a change, from 0s to 30s. The default is 10s.",
		set: func(o *requestOptions, v string) (err error) { o.pollWait, err = parseDuration(v); return err },
	}
	paramReaderTTL = &param{
		name:   paramTTL.name,
		schema: text,
		doc:    "How long the reader keeps its partitions without another poll, from 10s to 1h. The default is 1m.",
		set:    func(o *requestOptions, v string) (err error) { o.ttl, err = parseDuration(v); return err },
	}
)

// handledBatch is the request body with which a consumer group's reader acknowledges its last
// batch.
type handledBatch struct {
	Receipt string `json:"receipt,omitempty" doc:"The poll token of the reader's last batch. Except in a renewal, it says that the batch is handled."`
}

type changeBatch struct {
	Changes  []keyChange `json:"changes"`
	Receipt  string      `json:"receipt" doc:"The poll token. Send it with the next request, once the changes are handled."`
	CaughtUp bool        `json:"caught_up" doc:"Whether no further changes were waiting in the reader's share of the partitions."`
	Lapsed   bool        `json:"lapsed,omitempty" doc:"Whether the poll token has not counted, so that its batch comes again: the reader was too slow, or another one has its name."`
}

type readerRenewal struct {
	Renewed bool `json:"renewed" doc:"False if the reader has lost its partitions, has left, or has polled again."`
}

type removal struct {
	Found bool `json:"found" doc:"Whether there was something to remove."`
}

type groupList struct {
	Groups      []group  `json:"groups"`
	RefusingNew []string `json:"refusing_new,omitempty" doc:"The bucket types that refuse every new group, after a restore."`
}

type group struct {
	BucketType    string  `json:"bucket_type"`
	Bucket        *string `json:"bucket,omitempty" doc:"Empty if the group reads all buckets."`
	BucketB64     []byte  `json:"bucket_b64,omitempty"`
	BucketUnknown bool    `json:"bucket_unknown,omitempty" doc:"Whether an earlier release has left the group without the name of its bucket."`
	Name          string  `json:"name"`
	Readers       uint32  `json:"readers"`
	LagMS         int64   `json:"lag_ms" doc:"How long ago the group had last handled all changes. Up to a minute is normal."`
	ExpiresInMS   int64   `json:"expires_in_ms" doc:"How long the group may go without progress until it is refused."`
	Refused       string  `json:"refused,omitempty" doc:"Why the group is refused until it is deleted."`
	User          string  `json:"user,omitempty" doc:"The user to whom the group belongs."`
}

// pollToken returns the token in the request body that acknowledges the reader's last batch. It is
// empty if there is none.
func (x *requestState) pollToken() ([]byte, error) {
	var handled handledBatch
	if len(x.body) > 0 {
		if err := x.decodeBody(&handled); err != nil {
			return nil, err
		}
	}
	token, err := base64.RawURLEncoding.DecodeString(handled.Receipt)
	if err != nil {
		return nil, wrongValue("receipt", handled.Receipt, errUse("the whole receipt of the reader's last batch"))
	}
	return token, nil
}

func pollGroup(x *requestState) error {
	token, err := x.pollToken()
	if err != nil {
		return err
	}
	got, err := do[*ringdv1.PollGroupResponse](x, &ringdv1.PollGroupRequest{
		BucketType: x.names.bucketType, Bucket: []byte(x.names.bucket), Group: x.names.group, Reader: x.options.reader,
		Receipt: token, FromNow: x.options.fromNow, Wait: x.options.pollWait, Ttl: x.options.ttl,
	})
	if err != nil {
		return err
	}
	batch := changeBatch{
		Changes:  []keyChange{},
		Receipt:  base64.RawURLEncoding.EncodeToString(got.Receipt),
		CaughtUp: got.CaughtUp,
		Lapsed:   got.Lapsed,
	}
	for _, c := range got.Changes {
		batch.Changes = append(batch.Changes, x.changeOf(c))
	}
	return x.sendJSON(http.StatusOK, batch)
}

func renewReader(x *requestState) error {
	token, err := x.pollToken()
	if err != nil {
		return err
	}
	got, err := do[*ringdv1.RenewReaderResponse](x, &ringdv1.RenewReaderRequest{
		BucketType: x.names.bucketType,
		Bucket:     []byte(x.names.bucket),
		Group:      x.names.group,
		Reader:     x.options.reader,
		Receipt:    token,
		Ttl:        x.options.ttl,
	})
	if err != nil {
		return err
	}
	return x.sendJSON(http.StatusOK, readerRenewal{got.Renewed})
}

func leaveGroup(x *requestState) error {
	token, err := x.pollToken()
	if err != nil {
		return err
	}
	got, err := do[*ringdv1.LeaveGroupResponse](x, &ringdv1.LeaveGroupRequest{
		BucketType: x.names.bucketType,
		Bucket:     []byte(x.names.bucket),
		Group:      x.names.group,
		Reader:     x.options.reader,
		Receipt:    token,
	})
	if err != nil {
		return err
	}
	return x.sendJSON(http.StatusOK, removal{got.Found})
}

func deleteGroup(x *requestState) error {
	asked := &ringdv1.DeleteGroupRequest{
		BucketType: x.names.bucketType,
		Bucket:     []byte(x.names.bucket),
		Group:      x.names.group,
	}
	got, err := do[*ringdv1.DeleteGroupResponse](x, asked)
	if err != nil {
		return err
	}
	return x.sendJSON(http.StatusOK, removal{got.Found})
}

func listGroups(x *requestState) error {
	got, err := do[*ringdv1.ListGroupsResponse](x, new(ringdv1.ListGroupsRequest))
	if err != nil {
		return err
	}
	list := groupList{Groups: []group{}, RefusingNew: got.RefusingNew}
	for _, g := range got.Groups {
		listed := group{
			BucketType:    g.BucketType,
			BucketUnknown: g.BucketUnknown,
			Name:          g.Name,
			Readers:       g.Readers,
			LagMS:         g.Lag.AsDuration().Milliseconds(),
			ExpiresInMS:   g.ExpiresIn.AsDuration().Milliseconds(),
			Refused:       g.Refused,
			User:          g.User,
		}
		listed.Bucket, listed.BucketB64 = textOrBytes(g.Bucket)
		list.Groups = append(list.Groups, listed)
	}
	return x.sendJSON(http.StatusOK, list)
}

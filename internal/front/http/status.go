package http

import (
	"encoding/json"
	"net/http"

	"google.golang.org/protobuf/encoding/protojson"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

var statusRoutes = []route{
	{
		id: "getStatus", summary: "Show the cluster as this member sees it", method: http.MethodGet, path: "status", serve: getStatus,
		answers: []answer{{status: http.StatusOK, doc: "The message ringd.v1.StatusResponse.", content: anyJSON}},
	},
	{
		id: "getDescription", summary: "Describe the API", method: http.MethodGet, path: "openapi.json", serve: getDescription,
		answers: []answer{{status: http.StatusOK, doc: "This document.", content: anyJSON}},
	},
}

func getStatus(x *exchange) error {
	status, err := do[*ringdv1.StatusResponse](x, new(ringdv1.StatusRequest))
	if err != nil {
		return err
	}
	document, err := protojson.MarshalOptions{UseProtoNames: true, EmitDefaultValues: true}.Marshal(status)
	if err != nil {
		return err
	}
	return x.sendJSON(http.StatusOK, json.RawMessage(document)) // this removes the blanks that protojson adds at random
}

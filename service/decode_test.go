package service_test

import (
	"fmt"

	"github.com/ringd/ringd/service"
)

func ExampleDecodeState() {
	type account struct{ Balance int }
	fmt.Println(service.DecodeState[account]([]byte(`{"ringd_entity":1,"state":{"Balance":70}}`)))
	fmt.Println(service.DecodeState[account]([]byte(`{"ringd_entity":1}`)))
	fmt.Println(service.DecodeState[account]([]byte(`{"Balance":70}`)))
	// Output:
	// {70} true <nil>
	// {0} false <nil>
	// {0} false decoding entity record: the value has the format 0, and this release reads 1 and 2
}

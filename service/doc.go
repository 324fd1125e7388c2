// Package service defines services: code that runs at the members of a cluster, next to its data.
//
// A service consists of *entities*. An entity has a key and a state, lives in the memory of one
// member, and handles one call at a time. What a call changes is stored before the call is
// answered. If the member dies, the entity comes back at another one, with its state.
//
//	type visits struct{ Count int }
//
//	var (
//		pages = service.Strict[visits]("pages", service.Options{})
//		visit = service.Handle(pages, "visit", func(ctx context.Context, e *service.Entity[visits], n int) (int, error) {
//			e.State.Count += n
//			return e.State.Count, nil
//		})
//	)
//
//	member, err := ringd.Start(ctx, config, pages)
//	total, err := visit.Call(ctx, member.Client(), "home", 1)
//
// [Strict], [Merging] and [InMemory] differ in what happens if a network partition leaves two
// copies of an entity. States, arguments and results are encoded with encoding/json. The manual is
// docs/services.md in the repository.
package service

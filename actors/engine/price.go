package engine

import "github.com/open-autoglm/autoglm/actors/task"

// Price is what the tokens of an engine cost.
type Price = task.Price

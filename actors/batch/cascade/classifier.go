package cascade

import (
	"context"
	"math/rand/v2"
	"slices"
)

const (
	classesMax = 500 // The classifier never proposes further values.
	epochs     = 4   // It is the number of passes over the examples after each round.
	// strength is the inverse of the L2 penalty, like C in scikit-learn.
	strength = 100
)

// classifier is a multinomial logistic regression. It is trained by stochastic dual coordinate
// ascent, which needs no learning rate and continues from its last state when examples are added.
type classifier struct {
	vectors  *vectors
	values   []int32     // It has the value of each class.
	weights  [][]float32 // weights[class] = strength * sum of example.duals[class] * features
	examples []example

	features, probabilities []float32 // These belong to the item that evaluate saw last.
}

type example struct {
	item, class int
	duals       []float32
}

func newClassifier(v *vectors) *classifier {
	return &classifier{vectors: v, features: v.newFeatures()}
}

// add makes an item with a vector an example for a value.
func (c *classifier) add(item int, value int32) {
	class := slices.Index(c.values, value)
	if class < 0 {
		if class = len(c.values); class == classesMax {
			return
		}
		c.values = append(c.values, value)
		c.weights = append(c.weights, make([]float32, len(c.features)))
		c.probabilities = append(c.probabilities, 0)
	}
	c.examples = append(c.examples, example{item: item, class: class})
}

func (c *classifier) train(ctx context.Context, random *rand.Rand) error {
	for range epochs {
		if err := ctx.Err(); err != nil {
			return err
		}
		for _, i := range random.Perm(len(c.examples)) {
			c.update(&c.examples[i])
		}
	}
	return nil
}

// update moves the dual variables of an example towards their optimum, which is the difference
// between the example's class and the predicted probabilities.
func (c *classifier) update(e *example) {
	c.evaluate(e.item)
	e.duals = append(e.duals, make([]float32, len(c.values)-len(e.duals))...)
	// The curvature of the loss is at most 1/2, so this step never overshoots.
	step := 2 / (2 + float32(strength*dot(c.features, c.features)))
	for class, p := range c.probabilities {
		change := float32(step * (float32(count(class == e.class)) - p - e.duals[class]))
		if max(change, -change) > 2e-4 { // Most classes need no change.
			e.duals[class] += change
			addScaled(c.weights[class], c.features, strength*change)
		}
	}
}

// propose returns the most probable value of an item. Its doubt is 1 minus the margin between the
// two largest probabilities. The classifier must have an example.
func (c *classifier) propose(item int) proposal {
	c.evaluate(item)
	best, second := 0, float32(0)
	for class, p := range c.probabilities {
		if p > c.probabilities[best] {
			best, second = class, c.probabilities[best]
		} else if class != best {
			second = max(second, p)
		}
	}
	return proposal{value: c.values[best], doubt: min(1, 1-c.probabilities[best]+second)}
}

func (c *classifier) evaluate(item int) {
	c.vectors.features(item, c.features)
	for class, weights := range c.weights {
		c.probabilities[class] = dot(weights, c.features)
	}
	largest, sum := slices.Max(c.probabilities), float32(0)
	for class, score := range c.probabilities {
		c.probabilities[class] = exp(score - largest)
		sum += c.probabilities[class]
	}
	for class := range c.probabilities {
		c.probabilities[class] /= sum
	}
}

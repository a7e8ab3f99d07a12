// Package hubtest gives tests real models from Hugging Face.
//
// Real models are pulled once into the user's folder for models, as by "autoglm model pull", so
// later runs need no network. The package is for tests only.
package hubtest

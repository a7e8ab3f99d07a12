// Prints the layout of the settings for quantisation: with -DREAL from llama.cpp's header, otherwise from ours.
#include <stddef.h>
#include <stdio.h>
#ifdef REAL
#include "llama.h"
#else
#include "quantize.h"
#endif

#define FIELD(name) printf(#name " %zu\n", offsetof(struct llama_model_quantize_params, name))

int main(void) {
    printf("size %zu\n", sizeof(struct llama_model_quantize_params));
    FIELD(nthread);
    FIELD(ftype);
    FIELD(keep_split);
    FIELD(prune_layers);
    return 0;
}

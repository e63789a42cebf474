// The main of a fuzz target without libFuzzer: it passes each named file to the target once.

#include <stdint.h>
#include <stdio.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

int waggle_replay(int count, char **paths) {
    static uint8_t bytes[1 << 22];
    for (int place = 1; place < count; place++) {
        // First, so that a crash follows the name of its input.
        fprintf(stderr, "%s\n", paths[place]);
        FILE *file = fopen(paths[place], "rb");
        size_t length = file ? fread(bytes, 1, sizeof bytes, file) : 0;
        if (!file || !feof(file)) {
            fprintf(stderr, "cannot read this file, or it has 4 MiB or more\n");
            return 1;
        }
        fclose(file);
        LLVMFuzzerTestOneInput(bytes, length);
    }
    return count > 1 ? 0 : 2;
}

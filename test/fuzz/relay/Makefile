# Builds the fuzz targets of the pooler's relay into OUT.  Run in the stage `fuzz`, with the mounts of test/fuzz/stage.ts.
OUT = /tmp/fuzz
CC = /usr/lib/llvm-19/bin/clang
CFLAGS = -std=gnu11 -O1 -g -fno-omit-frame-pointer -Wall -Wextra -Werror -I/relay -I/source \
	-fsanitize=address,undefined,fuzzer -fno-sanitize-recover=all
RELAY = $(filter-out /relay/main.c,$(wildcard /relay/*.c))

all: $(patsubst %.c,$(OUT)/%,$(wildcard *.c))

# A target has its own clock, so that no timeout depends on the machine's load.
$(OUT)/%: %.c $(wildcard *.h /relay/*)
	$(CC) $(CFLAGS) $< $(RELAY) -Wl,--wrap=uv_now -luv -lssl -lcrypto -o $@

.PHONY: all

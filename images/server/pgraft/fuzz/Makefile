# Builds the fuzz targets into OUT: one program for each .c file here.  Run in the stage `fuzz` (Dockerfile); the sources may be read-only.
SOURCE := $(abspath $(dir $(lastword $(MAKEFILE_LIST)))/..)
OUT = /tmp/fuzz
CC = /usr/lib/llvm-19/bin/clang
WARNINGS = -Wall -Wextra -Werror -Wno-unused-parameter
SANITIZERS = -fsanitize=address,undefined,fuzzer-no-link -fno-sanitize-recover=all
DEPENDENCIES = -MMD -MP
CFLAGS = -std=gnu11 -O1 -g -fno-omit-frame-pointer $(DEPENDENCIES) $(WARNINGS) $(SANITIZERS) -I$(SOURCE)

TARGETS = $(patsubst $(SOURCE)/fuzz/%.c,%,$(wildcard $(SOURCE)/fuzz/*.c))
CORE = $(patsubst $(SOURCE)/%.c,$(OUT)/objects/%.o,$(wildcard $(SOURCE)/core/*.c))

all: $(addprefix $(OUT)/,$(TARGETS))

$(OUT)/objects/%.o: $(SOURCE)/%.c
	@mkdir -p $(@D)
	$(CC) $(CFLAGS) -c $< -o $@

# What a target needs beside the core.
net = $(patsubst %,$(OUT)/objects/net/%.o,$(1))
READER = $(addprefix transport/,raft_reader raft_message raft_payload)
TRANSPORT = $(addprefix transport/,transport listener addresses connection accept dial raft_streams plain tunnel tls)
$(OUT)/raft_message: $(call net,$(READER))
$(OUT)/raft_stream: $(call net,$(READER) raft/io raft/io_messages raft/io_storage raft/promises files)
$(OUT)/state_files: $(call net,files raft/formation)
$(OUT)/promised_file: $(call net,files raft/promises)
$(OUT)/connection: $(call net,$(READER) $(TRANSPORT) peers/incoming) $(OUT)/objects/fuzz/support/wire.o
$(OUT)/tls: $(call net,$(READER) $(TRANSPORT))

$(OUT)/%: $(OUT)/objects/fuzz/%.o $(CORE)
	$(CC) -g $(SANITIZERS) -fsanitize=fuzzer $^ -lraft -luv -lssl -lcrypto -o $@

# Valid inputs, written into SEEDS: make seeds SEEDS=<corpus directory>
$(OUT)/write-seeds: $(patsubst $(SOURCE)/%.c,$(OUT)/objects/%.o,$(wildcard $(SOURCE)/fuzz/seeds/*.c)) $(CORE)
	$(CC) -g $(SANITIZERS) $^ -o $@

seeds: $(OUT)/write-seeds
	$< $(SEEDS)

.PHONY: all seeds
.SECONDARY:

-include $(wildcard $(OUT)/objects/*/*.d $(OUT)/objects/*/*/*.d)

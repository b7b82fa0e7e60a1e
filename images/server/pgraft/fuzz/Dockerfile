# Adds Clang, its sanitizers and symbolizer, and libFuzzer to the image's `compilers` stage. Only `npm run fuzz` and
# the fuzz tests build it. The file is separate because the legacy builder builds every stage before the target.
# The sources are mounted at run time, so the image is built only once.
ARG COMPILERS
FROM ${COMPILERS} AS fuzz
RUN apt-get update \
 && apt-get install -y --no-install-recommends clang-19 libclang-rt-19-dev libfuzzer-19-dev llvm-19 \
 && rm -rf /var/lib/apt/lists/*

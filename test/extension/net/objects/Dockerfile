# The extension compiled with the sanitizers, once: for the programs of these tests, which link core/ and net/ from /objects,
# and for the sanitized server (../../sanitized). Its context is the image's.
ARG COMPILERS
FROM ${COMPILERS}
# for the tests' own commands
RUN apt-get update && apt-get install -y --no-install-recommends perl procps && rm -rf /var/lib/apt/lists/*
COPY pgraft /images/server/pgraft
# With instrumentation, PG_TRY() causes false -Wclobbered warnings.
RUN make --silent -C /images/server/pgraft -j"$(nproc)" with_llvm=no DESTDIR=/out install \
      COPT='-O1 -fno-omit-frame-pointer -fsanitize=address,undefined -fno-sanitize-recover=all -Wno-clobbered' \
 && mkdir /objects && cd /images/server/pgraft \
 && for object in core/*.o net/*.o net/*/*.o; do ln -s "$PWD/$object" "/objects/$(echo "$object" | tr / _)" || exit 1; done
ENV CFLAGS="-std=gnu11 -O1 -g -Wall -Wextra -Werror -Wno-unused-parameter -Wno-format-truncation -fsanitize=address,undefined -fno-sanitize-recover=all -I/images/server/pgraft"

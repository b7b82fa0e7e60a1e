# All of core/ and net/ compiled with the sanitizers into /objects, once for all programs of these tests. Its context is the image's.
ARG COMPILERS
FROM ${COMPILERS}
ENV CFLAGS="-std=gnu11 -O1 -g -Wall -Wextra -Werror -Wno-unused-parameter -Wno-format-truncation -fsanitize=address,undefined -fno-sanitize-recover=all -I/image/pgraft"
COPY pgraft /image/pgraft
RUN make -s -C /image/pgraft net/health/page_text.h && mkdir /objects && cd /objects \
 && ls /image/pgraft/core/*.c /image/pgraft/net/*.c /image/pgraft/net/*/*.c \
  | xargs -P "$(nproc)" -I FILE sh -c 'gcc $CFLAGS $(pkg-config --cflags raft libuv) -c FILE -o "$(echo FILE | tr / _).o"'

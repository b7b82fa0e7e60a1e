# All of core/ and net/ compiled with the sanitizers into /objects, once for all programs of these tests. Its context is the image's.
ARG COMPILERS
FROM ${COMPILERS}
ENV CFLAGS="-std=gnu11 -O1 -g -Wall -Wextra -Werror -Wno-unused-parameter -Wno-format-truncation -fsanitize=address,undefined -fno-sanitize-recover=all -I/images/server/pgraft"
COPY pgraft /images/server/pgraft
RUN make -s -C /images/server/pgraft net/health/page_text.h && mkdir /objects && cd /objects \
 && ls /images/server/pgraft/core/*.c /images/server/pgraft/net/*.c /images/server/pgraft/net/*/*.c \
  | xargs -P "$(nproc)" -I FILE sh -c 'gcc $CFLAGS $(pkg-config --cflags raft libuv) -c FILE -o "$(echo FILE | tr / _).o"'

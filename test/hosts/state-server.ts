/** A program: an HTTP backend of Terraform with one state. Arguments: address, port, and the `user:password` that reads and the one that writes. */
import { createServer, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';

const [address, port, reader, writer] = process.argv.slice(2);
let state: string | undefined;
let lock: string | undefined;

function answer({ method, url = '', headers }: IncomingMessage, body: string): [status: number, body?: string] {
  const login = Buffer.from(headers.authorization?.replace('Basic ', '') ?? '', 'base64').toString();
  if (login !== writer && !(login === reader && method === 'GET')) return [403];
  if (method === 'GET') return state === undefined ? [404] : [200, state];
  if (!url.endsWith('/lock')) state = method === 'DELETE' ? undefined : body;
  else if (method === 'DELETE') lock = undefined;
  else if (lock === undefined) lock = body;
  else return [423, lock];
  return [200];
}

createServer((request, response) => {
  void text(request).then((received) => {
    const [status, body] = answer(request, received);
    response.writeHead(status).end(body);
  });
}).listen(Number(port), address, () => {
  console.log('listening');
});

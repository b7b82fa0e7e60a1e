/** A program: an HTTP backend of Terraform with a state for each path, and its lock below that. Arguments: address, port, and the `user:password` that reads and the one that writes. */
import { createServer, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';

const [address, port, reader, writer] = process.argv.slice(2);
/** States and locks, by path. */
const stored = new Map<string, string>();

function answer({ method, url = '', headers }: IncomingMessage, body: string): [status: number, body?: string] {
  const login = Buffer.from(headers.authorization?.replace('Basic ', '') ?? '', 'base64').toString();
  if (login !== writer && !(login === reader && method === 'GET')) return [403];
  const [path = ''] = url.split('?');
  const found = stored.get(path);
  if (method === 'GET') return found === undefined ? [404] : [200, found];
  if (method === 'DELETE') stored.delete(path);
  else if (path.endsWith('/lock') && found !== undefined) return [423, found];
  else stored.set(path, body);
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

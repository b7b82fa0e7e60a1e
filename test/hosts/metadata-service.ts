/** A mock of a cloud's metadata service (IMDSv2), at the address and port of its arguments. It gives the test store's keys. */
import { createServer } from 'node:http';
import { storeKeys } from '../support/s3-store.js';

const [host, port] = process.argv.slice(2);
const session = 'session-of-the-mock';
const roles = '/latest/meta-data/iam/security-credentials/';
const keys = {
  AccessKeyId: storeKeys.PGRAFT_S3_KEY,
  SecretAccessKey: storeKeys.PGRAFT_S3_SECRET,
  Token: 'token/of+the=role',
};
const answers = new Map([
  [roles, 'backups'],
  [`${roles}backups`, JSON.stringify({ Code: 'Success', ...keys }, undefined, 2)],
]);

createServer(({ method, url = '', headers }, response) => {
  if (method === 'PUT' && url === '/latest/api/token' && headers['x-aws-ec2-metadata-token-ttl-seconds'] !== undefined)
    response.end(session);
  else if (headers['x-aws-ec2-metadata-token'] !== session) response.writeHead(401).end();
  else response.writeHead(answers.has(url) ? 200 : 404).end(answers.get(url));
}).listen(Number(port), host, () => {
  console.log('listening');
});
process.stdin.on('end', () => process.exit()).resume();

/** Reads the text that `terraform plan` prints, and lets it run without Docker. */
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Terraform's errors on one line, without borders, warnings and source locations. */
export function terraformErrors(stderr: string): string {
  const text = stderr.replaceAll(/^[│╷╵] ?/gm, '');
  const errors = text.split(/^(?=Error: |Warning: )/m).filter((part) => part.startsWith('Error: '));
  const paragraphs = errors
    .flatMap((error) => error.split(/\n\s*\n/))
    .map((part) =>
      part
        .trim()
        .replaceAll(/\s+/g, ' ')
        .replace(/[.,;]$/, ''),
    );
  return paragraphs.filter((part) => part !== '' && !/^(with|on) \S+( line \d+)?,/.test(part)).join('; ');
}

/** The output of `terraform plan` without the refresh messages and the closing instructions. */
export function changesOnly(text: string): string {
  const lines = text.split('\n').filter((line) => !/: (Refreshing state\.\.\.|Reading\.\.\.|Read complete)/.test(line));
  // another rule stands between the changes that were made outside of Terraform and the plan
  return lines
    .join('\n')
    .replace(/^─{20,}\n+Saved the plan to:[^]*/m, '')
    .trim();
}

/** The API version of Docker 20.10, the oldest supported engine. */
const apiVersion = '1.41';

/**
 * Run `work` with an environment that points to a stub engine, which answers only pings. This allows a plan without
 * Docker: the Docker providers do not start without a ping, even when they make no other request.
 */
export async function withDockerStandIn<T>(work: (env: Readonly<Record<string, string>>) => Promise<T>): Promise<T> {
  // a socket path is limited to about 100 characters
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-'));
  const socket = join(directory, 'docker.sock');
  const server = createServer(({ url = '' }, response) => {
    const ping = /^(\/v[\d.]+)?\/_ping$/.test(url);
    response.writeHead(ping ? 200 : 503, { 'api-version': apiVersion, ostype: 'linux' });
    response.end(ping ? 'OK' : JSON.stringify({ message: 'Docker is out of reach' }));
  });
  try {
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject).listen(socket, resolve);
    });
    // an empty variable counts as unset
    return await work({
      DOCKER_HOST: `unix://${socket}`,
      DOCKER_TLS_VERIFY: '',
      DOCKER_CERT_PATH: '',
      DOCKER_CONTEXT: '',
    });
  } finally {
    server.closeAllConnections();
    server.close();
    rmSync(directory, { recursive: true, force: true });
  }
}

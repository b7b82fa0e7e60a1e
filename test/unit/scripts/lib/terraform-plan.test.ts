import { existsSync } from 'node:fs';
import { request } from 'node:http';
import { describe, expect, it } from 'vitest';
import { terraformErrors, withDockerStandIn } from '../../../../scripts/lib/terraform-plan.js';

it('gives Terraform’s errors in one sentence, without its warnings', () => {
  const stderr = [
    '',
    'There are some problems with the CLI configuration:',
    '╷',
    '│ Warning: Unable to open CLI configuration file',
    '│ ',
    '│ The CLI configuration file at "/home/ada/.terraformrc" does not exist.',
    '╵',
    '',
    '╷',
    '│ Error: Instance cannot be destroyed',
    '│ ',
    '│   on cdk.tf.json line 271, in resource.docker_volume.primary_data:',
    '│  271:       }',
    '│ ',
    '│ Resource docker_volume.primary_data has',
    '│ lifecycle.prevent_destroy set.',
    '╵',
  ].join('\n');
  expect(terraformErrors(stderr)).toBe(
    'Error: Instance cannot be destroyed; Resource docker_volume.primary_data has lifecycle.prevent_destroy set',
  );
});

async function status(socketPath: string, path: string): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    request({ socketPath, path }, (response) => {
      response.resume();
      resolve(response.statusCode);
    })
      .on('error', reject)
      .end();
  });
}

describe('the stub for an unreachable Docker engine', () => {
  it('answers a ping and nothing else, and is gone afterwards', async () => {
    const socket = await withDockerStandIn(async (env) => {
      const path = (env['DOCKER_HOST'] ?? '').replace(/^unix:\/\//, '');
      expect(await status(path, '/_ping')).toBe(200);
      expect(await status(path, '/v1.41/_ping')).toBe(200);
      expect(await status(path, '/v1.41/containers/json')).toBe(503);
      return path;
    });
    expect(existsSync(socket)).toBe(false);
  });

  it('is gone also when the work fails', async () => {
    let socket = '';
    const failing = withDockerStandIn((env) => {
      socket = (env['DOCKER_HOST'] ?? '').replace(/^unix:\/\//, '');
      return Promise.reject(new Error('no plan'));
    });
    await expect(failing).rejects.toThrow('no plan');
    expect(existsSync(socket)).toBe(false);
  });
});

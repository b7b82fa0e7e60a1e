import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { describe, expect, it } from 'vitest';
import {
  ancestorTerraform,
  describeProcess,
  isDestroy,
  isTearingDown,
  readPsLine,
  runningTerraform,
  type ProcessFacts,
} from '../../../../scripts/lib/processes.mjs';

const terraform = (command: string[]): ProcessFacts => ({ pid: 50, parent: 40, command });
const destroy = terraform(['/usr/bin/terraform', 'destroy', '-auto-approve']);

describe('isDestroy', () => {
  it.each([
    ['terraform destroy -auto-approve', true],
    ['terraform -chdir=somewhere destroy', true],
    ['terraform apply -destroy -auto-approve', true],
    ['terraform apply -auto-approve', false],
    ['terraform apply plan-to-destroy', false],
    ['terraform plan -destroy', false],
    ['terraform', false],
    ['terraform destroy -target=docker_container.replica2', false],
    ['terraform destroy --target docker_container.replica2', false],
    ['terraform apply -destroy -exclude=docker_network.network', false],
  ])('%s: %s', (line, expected) => {
    expect(isDestroy(line.split(' '), {})).toBe(expected);
  });

  it('counts the arguments that terraform takes from its environment', () => {
    expect(isDestroy(['terraform', 'destroy'], { TF_CLI_ARGS: '-no-color -target=terraform_data.leave3' })).toBe(false);
    expect(isDestroy(['terraform', 'destroy'], { TF_CLI_ARGS_destroy: '-exclude=docker_volume.primary_data' })).toBe(
      false,
    );
    expect(isDestroy(['terraform', 'destroy'], { TF_CLI_ARGS_apply: '-target=terraform_data.leave3' })).toBe(true);
    expect(isDestroy(['terraform', 'apply'], { TF_CLI_ARGS_apply: '-destroy' })).toBe(true);
  });
});

describe('ancestorTerraform', () => {
  const processes = new Map([
    [70, { pid: 70, parent: 60, command: ['node', 'scripts/hooks/leave.ts'] }],
    [60, { pid: 60, parent: 50, command: ['/bin/sh', '-c', 'node scripts/hooks/leave.ts'] }],
    [50, destroy],
    [40, { pid: 40, parent: 1, command: ['node', 'cdktf', 'destroy', '*'] }],
  ]);
  const describeFake = (pid: number) => processes.get(pid);

  it('is the nearest terraform above', () => {
    expect(ancestorTerraform(describeFake, { from: 70 })).toBe(destroy);
  });

  it('is nothing when a hook is started by hand', () => {
    expect(ancestorTerraform(describeFake, { from: 40 })).toBeUndefined();
  });

  it('may have the name that the user chose', () => {
    const other = new Map([...processes, [50, { ...destroy, command: ['/opt/tf-1.11', 'destroy'] }] as const]);
    const find = (binary?: string) =>
      ancestorTerraform((pid) => other.get(pid), { from: 70, ...(binary && { binary }) });
    expect(find()).toBeUndefined();
    expect(find('/opt/tf-1.11')?.pid).toBe(50);
  });

  it('is the caller of a hook, whatever its name, also below another terraform and as process 1', () => {
    const inner = { pid: 60, parent: 50, command: ['tf', 'apply'] };
    const nested = new Map([...processes, [60, inner] as const, [1, { ...inner, pid: 1, parent: 0 }] as const]);
    const find = (caller: number) => ancestorTerraform((pid) => nested.get(pid), { from: 70, caller });
    expect(find(60)).toBe(inner);
    expect(find(1)?.pid).toBe(1);
  });

  it('is nothing once that caller has ended', () => {
    expect(ancestorTerraform(describeFake, { from: 70, caller: 55 })).toBeUndefined();
  });

  it('reads the processes of this machine', () => {
    const self = describeProcess(process.pid);
    expect(self?.parent).toBe(process.ppid);
    expect(self?.command.length).toBeGreaterThan(0);
    expect(describeProcess(2 ** 30)).toBeUndefined();
  });

  it('reads what ps prints on macOS', () => {
    expect(readPsLine('  600   501 /usr/local/bin/terraform destroy -auto-approve')).toEqual({
      pid: 600,
      parent: 501,
      command: ['/usr/local/bin/terraform', 'destroy', '-auto-approve'],
    });
    expect(readPsLine('')).toBeUndefined();
  });
});

describe('the running Terraform', () => {
  it('is looked for among the processes of this machine', async () => {
    const child = spawn('sh', ['-c', 'echo; read line; exit 0'], { stdio: ['pipe', 'pipe', 'ignore'] });
    try {
      // at the event spawn, Linux may not have set up its command line yet
      await once(child.stdout, 'data');
      expect(runningTerraform('sh').map(({ pid }) => pid)).toContain(child.pid);
    } finally {
      child.stdin.end();
    }
  });
});

describe('a hook tears the cluster down', () => {
  it('when the terraform above it destroys the whole, in whichever run', () => {
    expect(isTearingDown(destroy)).toBe(true);
    expect(isTearingDown({ ...destroy, pid: 51 })).toBe(true);
  });

  it('not when that applies, or there is none', () => {
    expect(isTearingDown(terraform(['terraform', 'apply', '-auto-approve']))).toBe(false);
    expect(isTearingDown(undefined)).toBe(false);
  });
});

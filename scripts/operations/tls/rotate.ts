/** Gives a running cluster a new key and certificate for the same names. */
import { commandName } from '../../../base/commands.mjs';
import { machineName, withoutLost } from '../../../cluster/hosts.js';
import { dueAt, firstIn, namesOf } from '../../../cluster/certificates.js';
import { UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { isInForce, signerOf, type TlsState } from '../../state/tls-state.js';
import { answeringObjects, containersOf, type Docker } from '../../access/docker.js';
import { copyTls, findTls } from '../../access/server-tls.js';
import { spread, withIdentity } from './apply.js';
import { issueCertificate } from './issue.js';
import type { SendTools } from '../shared/send-tls.js';

export interface Rotated {
  readonly state: TlsState;
  /** The servers' image. */
  readonly image: string;
  /** The containers that do not run and the machines that do not answer. They keep the former certificate. */
  readonly missed: readonly string[];
}

/** False for a certificate of the user's. Changes nothing. @throws UserError when that cannot be told */
export async function isRenewalDue(prefix: string, docker: Docker): Promise<boolean> {
  const { state, silent } = await findTls(prefix, docker);
  if (state === undefined && silent.length > 0)
    throw new UserError(`the certificate's expiry is not known: ${silent.join('; ')}; see ${commandName('status')}`);
  return isInForce(state) && signerOf(state) !== undefined && Date.now() >= dueAt(firstIn(state.certificate));
}

/**
 * @param newAuthority also makes a new CA, which needs every container running
 * @throws UserError; the certificates that are in use then all work
 */
export async function rotateTls(
  prefix: string,
  { newAuthority }: { readonly newAuthority: boolean },
  tools: SendTools & { readonly report: Report },
): Promise<Rotated> {
  const { docker, report } = tools;
  const objects = await answeringObjects(prefix, docker);
  const running = objects.containers.filter(({ status }) => status === 'running');
  const [first] = running;
  if (first?.image === undefined)
    throw new UserError(`no server of cluster ${prefix} runs; run ${commandName('start')}`);
  const { image } = first;
  const servers = running.map((server) => server.container);
  const { state: present, silent } = await copyTls(prefix, docker, { servers });
  if (silent.length > 0) throw new UserError(`nothing was changed: ${silent.join('; ')}; see ${commandName('status')}`);
  if (!isInForce(present)) throw new UserError(`cluster ${prefix} has no TLS; set tls to true, then deploy`);
  const signer = signerOf(present);
  if (signer === undefined)
    throw new UserError(
      `cluster ${prefix} has a certificate of yours, which this command cannot renew; replace the files that tls names, then deploy`,
    );
  const missed = [
    ...containersOf(objects).flatMap((one) => (one.status === 'running' ? [] : one.container)),
    ...withoutLost(objects.machines)
      .filter((one) => one.problem !== undefined)
      .map(machineName),
  ];
  if (newAuthority && missed.length > 0) {
    const fix = `see ${commandName('status')}`;
    throw new UserError(
      `nothing was changed: a new CA has to reach ${missed.join(', ')}, too; bring back what is stopped or does not answer (${fix}), then run this again`,
    );
  }
  const order = { prefix, names: namesOf(firstIn(present.certificate)), signer: newAuthority ? undefined : signer };
  const identity = await report.step('a certificate is issued', async () => issueCertificate(order));
  const state = await report.step('the servers and poolers show it to new connections', async () =>
    spread(withIdentity(present, identity), { prefix, servers, isPartial: missed.length > 0 }, tools),
  );
  return { state, image, missed };
}

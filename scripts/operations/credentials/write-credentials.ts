/**
 * Fills the volumes that application containers read: `url` and `password` of one role, with poolers `session_url` and
 * `pooler_url`, and with TLS `ca.crt`. A role with a certificate has `client.crt` and `client.key`, and neither `password`
 * nor `pooler_url`. With `hosts`, each machine has these volumes.
 */
import { noRules, poolersRefuse } from '../../../cluster/access.js';
import { namingOf, waysToPooler, waysToServer } from '../../../cluster/client-hosts.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { isRoleVolume } from '../../../cluster/role-credentials.js';
import { authorityFile, clientFiles, credentialsDirectory } from '../../../cluster/tls.js';
import { credentialsVolume } from '../../../cluster/topology.js';
import { clientIdentity, type ClientIdentity } from '../../catalog/client-certificate.js';
import { isCertificateSecret } from '../../catalog/passwords.js';
import { UserError } from '../../lib/errors.js';
import { trustedBy, type TlsState } from '../../state/tls-state.js';
import { plainUrl } from '../../status/driver-urls.js';
import type { Container, Docker } from '../../access/docker.js';
import { dockerOn, type Engine } from '../../access/engine.js';
import { activeEngines, type Engines } from '../../access/engines.js';
import { readAccess } from '../../access/server-access.js';
import { findTls } from '../../access/server-tls.js';

const deadline = 60_000;

/** Stands for a secret that is not known, so that updateRolePassword() finds the files, and the owner of the key. */
const pending = 'not-known-yet';

/**
 * Each file is replaced atomically, and one without a value is removed. Every user of a container that mounts the volume
 * can read it, except the key: libpq takes that only if it is private, or root's and its group's. Its owner is the
 * argument, or else that of the former key.
 */
const write = `cd /credentials && umask 022 && owner="\${1:-$(stat -c %u ${clientFiles.key} 2>/dev/null || echo 0)}" &&
  protect() { chown "$owner:0" "$1" && if [ "$owner" = 0 ]; then chmod 640 "$1"; else chmod 600 "$1"; fi; } &&
  while read -r name value; do
    if [ -z "$value" ]; then rm -f "$name"; else
      : >"$name.new" && { [ "$name" != ${clientFiles.key} ] || protect "$name.new"; } &&
        printf %b "$value" >>"$name.new" && mv "$name.new" "$name"
    fi || exit 1
  done`;

/** Role and password are escaped in a URL, so its first `@` ends the password, and the `:` before that begins it. */
const replacePassword = `cd /credentials && umask 022 && read -r password &&
  { [ ! -e ${clientFiles.key} ] || { echo 'it has a client certificate until the next deploy' >&2; exit 1; }; } &&
  for name in url session_url pooler_url password; do
    [ -e "$name" ] || continue
    text="$(cat "$name")" && login="\${text%%@*}" &&
      if [ "$name" = password ]; then printf %s "$password"; else printf %s "\${login%:*}:$password@\${text#*@}"; fi >"$name.new" &&
      mv "$name.new" "$name" || exit 1
  done`;

interface Place {
  readonly prefix: string;
  /** The servers' image. */
  readonly image: string;
}

interface Servers {
  readonly prefix: string;
  /** One of them lends its image. */
  readonly containers: readonly Container[];
}

export interface VolumeLogin {
  readonly volume: string;
  readonly role: string;
  readonly database: string;
  /** Or the secret of its certificate. If it is not known, the volume keeps the one that it has. */
  readonly password: string | undefined;
  /** @default - `password` tells */
  readonly hasCertificate?: boolean;
  /** The owner of the certificate's key. @default - root */
  readonly uid?: number | undefined;
}

/** @throws UserError when Docker cannot write them, or no server tells the CA */
export async function writeLogins(
  cluster: HookCluster,
  logins: readonly VolumeLogin[],
  docker: Docker,
  { mayLackAuthority = false } = {},
): Promise<void> {
  const { prefix, nodes, poolers, server, tls } = cluster;
  const naming = namingOf(tls);
  const state = tls && (await findTls(prefix, docker)).state;
  if (tls !== undefined && state === undefined && !mayLackAuthority)
    throw new UserError(
      `no server of ${prefix} answered when asked for the certificate of the cluster's CA, which the credentials volumes need; start the servers, then deploy again`,
    );
  const policy = poolers && logins.some(({ role }) => role !== 'app') ? await readAccess(prefix, docker) : noRules;
  const { engines } = activeEngines(docker);
  for (const login of logins) {
    const { volume, uid, role, database } = login;
    const writing = { volume, image: server.image, uid };
    const filesOn = ({ machine }: Engine, { password, identity }: Secret) => {
      const target = {
        role,
        database,
        password,
        ...(identity && { certificateDirectory: credentialsDirectory }),
        session: 'read-write',
        authority: tls && `${credentialsDirectory}/${authorityFile}`,
      } as const;
      const pooler = poolers?.find((one) => one.leads === 'primary' && one.machine === machine?.id);
      const pooled = (service: 'session' | 'pool') =>
        pooler === undefined || poolersRefuse(policy, role, service)
          ? undefined
          : plainUrl({
              ...target,
              address: service,
              endpoints: [waysToPooler(cluster, pooler, service, naming).inside],
            });
      return {
        // before the URLs that name it. Without TLS it stays, for clients that have yet to read theirs again
        ...(state && { [authorityFile]: trustedBy(state) }),
        ...filesOf(identity),
        url: plainUrl({ ...target, endpoints: nodes.map((node) => waysToServer(cluster, node, naming).inside) }),
        password,
        session_url: pooled('session'),
        pooler_url: identity === undefined ? pooled('pool') : undefined,
      };
    };
    const known = login.password === undefined ? undefined : await secretOf(role, login.password);
    const writeOn = async (engine: Engine) =>
      writeFiles(filesOn(engine, known ?? (await keptSecret(login, writing, engine))), writing, engine);
    await Promise.all(engines.map(writeOn));
  }
}

/** One of the two. */
interface Secret {
  readonly password?: string;
  readonly identity?: ClientIdentity;
}

async function secretOf(role: string, password: string): Promise<Secret> {
  return isCertificateSecret(password) ? { identity: await clientIdentity(role, password) } : { password };
}

async function keptSecret({ hasCertificate = false }: VolumeLogin, writing: Writing, engine: Engine): Promise<Secret> {
  const read = async (name: string) => (await readFile(name, writing, engine)) || pending;
  if (!hasCertificate) return { password: await read('password') };
  return { identity: { key: await read(clientFiles.key), certificate: await read(clientFiles.certificate) } };
}

function filesOf(identity: ClientIdentity | undefined) {
  return { [clientFiles.key]: identity?.key, [clientFiles.certificate]: identity?.certificate };
}

/** Replaces the CA's certificate in the volumes that exist. @throws UserError when Docker cannot write it */
export async function updateCredentialsAuthority(
  { prefix, image }: Place,
  state: TlsState,
  all: Engines,
): Promise<void> {
  for (const engine of activeEngines(all).engines) {
    for (const volume of await volumesOn(engine, prefix))
      await writeFiles({ [authorityFile]: trustedBy(state) }, { volume, image }, engine);
  }
}

/**
 * Replaces the password, or the certificate, in the volumes of `role`, on every machine that answers.
 *
 * @returns the volumes' names
 * @throws UserError when a machine does not answer, or Docker cannot write a volume
 */
export async function updateRolePassword(
  servers: Servers,
  { role, password }: { readonly role: string; readonly password: string },
  all: Engines,
): Promise<string[]> {
  const update = async (engine: Engine) => {
    const volumes = await volumesOfRole(servers, role, engine);
    for (const writing of volumes) {
      if (isCertificateSecret(password))
        await writeFiles(filesOf(await clientIdentity(role, password)), writing, engine);
      else await runWriter(replacePassword, `${password}\n`, writing, engine);
    }
    return volumes.map(({ volume }) => volume);
  };
  const updates = activeEngines(all).engines.map(update);
  await Promise.allSettled(updates);
  return [...new Set((await Promise.all(updates)).flat())];
}

/** The password in each volume of `role`; empty where it has none. @throws UserError when one cannot be read */
export async function readRolePasswords(servers: Servers, role: string, all: Engines): Promise<string[]> {
  const passwords: string[] = [];
  for (const engine of activeEngines(all).engines) {
    for (const writing of await volumesOfRole(servers, role, engine))
      passwords.push(await readFile('password', writing, engine));
  }
  return passwords;
}

async function volumesOfRole({ prefix, containers }: Servers, role: string, engine: Engine): Promise<Writing[]> {
  const volumes = (await volumesOn(engine, prefix)).filter((volume) => isVolumeOf(prefix, volume, role));
  const image = containers.find(({ machine }) => machine === engine.machine?.id)?.image;
  return volumes.map((volume) => {
    if (image === undefined)
      throw new UserError(
        `volume ${volume} cannot be written, because that needs the image of a server on the same machine, and ${engine.name} has no server; deploy the cluster, then run this again`,
      );
    return { volume, image };
  });
}

export function isVolumeOf(prefix: string, volume: string, role: string): boolean {
  return role === 'app' ? volume === credentialsVolume(prefix) : isRoleVolume(prefix, volume, role);
}

/** @throws UserError when a machine does not answer */
export async function hasCredentials(prefix: string, all: Engines): Promise<boolean> {
  return (await listCredentials(prefix, all)).length > 0;
}

/** The volumes on all machines. @throws UserError when one does not answer */
export async function listCredentials(prefix: string, all: Engines): Promise<string[]> {
  const volumes = await Promise.all(activeEngines(all).engines.map(async (engine) => volumesOn(engine, prefix)));
  return volumes.flat();
}

async function volumesOn(engine: Engine, prefix: string): Promise<string[]> {
  const similar = await engine.volumeNames({ name: [credentialsVolume(prefix)] });
  return similar.filter((volume) => volume === credentialsVolume(prefix) || isRoleVolume(prefix, volume));
}

interface Writing {
  readonly volume: string;
  readonly image: string;
  readonly uid?: number | undefined;
}

/** Empty if there is no such file. */
async function readFile(name: string, writing: Writing, engine: Engine): Promise<string> {
  return runWriter(`cd /credentials && { [ ! -e ${name} ] || cat ${name}; }`, '', writing, engine);
}

async function writeFiles(files: Record<string, string | undefined>, writing: Writing, engine: Engine) {
  const input = Object.entries(files)
    .map(([name, value = '']) => `${name} ${value.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')}\n`)
    .join('');
  await runWriter(write, input, writing, engine);
}

async function runWriter(script: string, input: string, { volume, image, uid }: Writing, engine: Engine) {
  const writer = {
    image,
    user: 'root',
    entrypoint: 'sh',
    command: ['-c', script, ...(uid === undefined ? [] : ['write', String(uid)])],
    volumes: [`${volume}:/credentials`],
  };
  const { ok, stdout, problem } = await engine.runContainer(writer, { input, deadline });
  if (ok) return stdout;
  throw new UserError(
    `volume ${volume} cannot be written: ${problem}; see "${dockerOn(engine)} info", then run this again`,
  );
}

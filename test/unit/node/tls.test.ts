import { X509Certificate } from 'node:crypto';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { serverCertificate, tlsLines } from '../../support/server-certificate.js';
import { NodeShell, volume } from './node-shell.js';
import { succeeds } from './succeeds.js';

let node: NodeShell;
beforeEach(() => {
  node = new NodeShell();
});
afterEach(() => {
  node.dispose();
});

const stored = `${volume}/cluster/tls`;
const overrides = `${volume}/17/main/postgresql.auto.conf`;
const configuration = 'etc/postgresql/17/main';
const required = { PGRAFT_TLS: 'required' };
const pem = serverCertificate();
const other = serverCertificate();

const send = (input: string) => node.command(['tls'], input);
const derived = (name: string) => node.read(`${configuration}/${name}`);
const subject = () => new X509Certificate(derived('server.pem')).subject;
/** The type and the method of each rule for TCP. */
const hostRules = () =>
  [...derived('pg_hba.conf').matchAll(/^(host\S*) .* (\S+)$/gm)].map(([, type, method]) => `${type} ${method}`);
const plainRules = ['host scram-sha-256', 'host scram-sha-256'];
const tlsRules = ['hostssl scram-sha-256', 'hostssl scram-sha-256', 'hostnossl reject', 'hostnossl reject'];

/** What a new container does with the volume. */
function startAnew(environment: Readonly<Record<string, string>> = {}): string {
  const statements =
    'rm -rf "$configuration_dir"; mkdir -p "$configuration_dir"; set_damaged_aside; write_tls_configuration';
  return succeeds(node.call(statements, [], environment)).stderr;
}

describe('pgraft-node tls', () => {
  it('stores the state before any secret, where only the server reads it, and prints it again', () => {
    expect(succeeds(node.command(['secret', 'tls'])).stdout).toBe('');
    expect(send(tlsLines(pem))).toEqual({ status: 0, stdout: '', stderr: '' });
    expect(node.command(['secret', 'tls']).stdout).toBe(tlsLines(pem));
    expect([node.mode(stored), node.mode(`${configuration}/server.pem`)]).toEqual([0o600, 0o600]);
    expect(derived('server.pem')).toBe(`${pem.key}\n${pem.certificate}`);
    expect(derived('tls.conf')).toContain("ssl = 'on'");
    succeeds(node.configure());
    expect(node.state()).toMatchObject({ configured: 'yes' });
  });

  it('changes nothing when it is repeated', () => {
    succeeds(send(tlsLines(pem)));
    const before = node.inode(stored);
    succeeds(send(tlsLines(pem)));
    expect(node.inode(stored)).toBe(before);
  });

  it("takes a user's certificate without the authority's key, also an expired one", () => {
    const { certificate, key, authority } = serverCertificate({ expired: true });
    succeeds(send(tlsLines({ certificate, key, authority })));
    expect(derived('server.pem')).toContain(certificate);
  });

  it.each([
    ['accept', 'allow', false, plainRules],
    ['dial', 'allow', true, plainRules],
    ['require', 'require', true, tlsRules],
  ])('applies links=%s and clients=%s to Raft, to copies and to logins', (links, clients, copiesUseTls, rules) => {
    succeeds(send(tlsLines(pem, links, clients)));
    const { stdout } = succeeds(node.call('member_connection db 5432', [], { PGRAFT_NAME: 'primary' }));
    expect(stdout.endsWith(' sslmode=require channel_binding=require sslrootcert=/nonexistent')).toBe(copiesUseTls);
    expect(derived('links')).toBe(`${links}\n`);
    expect(hostRules()).toEqual(rules);
  });

  it('turns TLS off with empty input, and leaves no key and no damage', () => {
    node.configure();
    succeeds(send(tlsLines(pem)));
    succeeds(send(''));
    expect([node.has(stored), node.has(`${configuration}/server.pem`)]).toEqual([false, false]);
    expect(derived('tls.conf')).not.toContain('ssl');
    expect([derived('links'), hostRules()]).toEqual(['accept\n', plainRules]);
    expect(node.state()).toMatchObject({ configured: 'yes' });
  });

  it.each([
    ['PEM on several lines', `certificate=${pem.certificate}`, 'line 2 is no TLS setting'],
    ['an unknown key', 'ca=x\n', 'line 1 is no TLS setting'],
    ['a key twice', `${tlsLines(other)}links=dial\n`, "setting 'links' is given twice"],
    ['no key', tlsLines({ ...other, key: '' }), "'key' is missing or empty"],
    ['a value that is not base64', tlsLines(other).replace('authority=', 'authority=!'), "'authority' is not base64"],
    ['an unknown step', tlsLines(other, 'prefer'), "links is 'prefer'"],
    ['an unknown rule for clients', tlsLines(other, 'dial', 'deny'), "clients is 'deny'"],
    ['text for a certificate', tlsLines({ ...other, certificate: 'text' }), 'the certificate cannot be read'],
    ['text for a key', tlsLines({ ...other, key: 'text' }), "the certificate's key cannot be read"],
    ['text for an authority', tlsLines({ ...other, authority: 'text' }), 'the authority or the chain cannot be read'],
    ["another certificate's key", tlsLines({ ...other, key: pem.key }), 'the key does not belong to the certificate'],
    ['another authority', tlsLines({ ...other, authority: pem.authority }), 'the certificate is not accepted'],
    ['a signature with Ed25519', tlsLines(serverCertificate({ signer: 'ed25519' })), 'signed with ED25519'],
    ['a key that PostgreSQL would refuse', tlsLines(serverCertificate({ key: 'weak' })), 'key too weak'],
  ])('refuses %s in one line, and stores nothing', (_, input, cause) => {
    const { status, stderr } = send(input);
    expect(stderr).toMatch(/^pgraft-node: [^\n]{20,250}\n$/);
    expect(stderr).toContain(cause);
    expect([status, node.has(stored)]).toEqual([1, false]);
  });

  it('refuses while ALTER SYSTEM would override it', () => {
    node.write(overrides, "ssl_ciphers = 'HIGH'\nssl_cert_file = 'mine.crt'\n");
    expect(send(tlsLines(pem)).stderr).toContain('run ALTER SYSTEM RESET ssl_cert_file');
    expect(node.has(stored)).toBe(false);
  });

  it('fails unless a living Raft member confirms the step', () => {
    const sendTo = (used: string) =>
      node.call(`echo "${used}" >"$links_file.used"; tls_in_force_ms=0; command_tls <<<"$1"`, [tlsLines(pem, 'dial')]);
    node.write(`${configuration}/links`, 'accept\n');
    expect(sendTo('$$ accept').stderr).toContain('the Raft member does not use links=dial');
    succeeds(sendTo('$$ dial'));
    succeeds(sendTo('99999999 accept'));
  });

  it('fails unless a running PostgreSQL presents the certificate', () => {
    const running = 'current_phase() { printf running; }; timeout() { printf %s "$shown"; }';
    const sendTo = (served: string) =>
      node.call(`${running}; shown="$2"; tls_in_force_ms=0; command_tls <<<"$1"`, [tlsLines(pem, 'accept'), served]);
    expect(sendTo(other.certificate).stderr).toContain('PostgreSQL does not present the certificate');
    succeeds(sendTo(pem.certificate));
  });
});

describe('a start', () => {
  it('removes the overrides of the certificate only while the cluster has TLS', () => {
    const text = "ssl = 'off'\nssl_ciphers = 'HIGH'\n";
    node.write(overrides, text);
    succeeds(node.call('discard_overrides'));
    expect(node.read(overrides)).toBe(text);
    succeeds(node.call('discard_overrides', [], required));
    expect(node.read(overrides)).toBe("ssl_ciphers = 'HIGH'\n");
  });

  it('with a damaged state takes a self-signed certificate and the same steps, until it is sent again (R33)', () => {
    node.configure();
    succeeds(send(tlsLines(pem, 'require', 'allow')));
    node.write(stored, tlsLines(pem, 'require', 'allow').replace('certificate=L', 'certificate=M'));
    expect(startAnew()).toContain('a self-signed certificate is used');
    expect([subject(), derived('links'), hostRules()]).toEqual(['CN=pgraft', 'require\n', plainRules]);
    expect(node.state()).toMatchObject({ configured: 'no' });
    expect(node.command(['secret', 'tls'])).toMatchObject({ status: 1, stdout: '' });
    succeeds(send(tlsLines(pem)));
    expect([subject(), node.has(`${stored}.damaged`)]).toEqual(['CN=127.0.0.1', false]);
    expect(node.state()).toMatchObject({ configured: 'yes' });
  });

  it('with a state that is gone sends nothing in plain text (R33)', () => {
    succeeds(send(tlsLines(pem, 'accept', 'allow')));
    node.remove(stored);
    startAnew();
    expect([subject(), derived('links'), hostRules()]).toEqual(['CN=pgraft', 'dial\n', tlsRules]);
  });
});

describe('with PGRAFT_TLS=required', () => {
  it('everything needs TLS, whatever is stored', () => {
    startAnew(required);
    expect([subject(), derived('links'), hostRules()]).toEqual(['CN=pgraft', 'require\n', tlsRules]);
    succeeds(node.call('command_tls <<<"$1"', [tlsLines(pem, 'accept', 'allow')], required));
    expect([subject(), derived('links'), hostRules()]).toEqual(['CN=127.0.0.1', 'require\n', tlsRules]);
  });

  it('it cannot be turned off', () => {
    expect(node.call('command_tls </dev/null', [], required).stderr).toContain('TLS cannot be turned off');
  });
});

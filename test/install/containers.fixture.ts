// Usage: node containers.fixture.ts helm|compose < MANIFEST
//
// Simulates the containers of a Helm or Compose manifest by writing scripts for containers.sh to run. Each container is
// a bubblewrap sandbox with the manifest's command, environment and volumes. It runs as user 1000 on a read-only root.
// The sandboxes share one network, so each gets its own loopback address and free ports.
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { reservePorts } from '../support/cluster/ports.ts';
import { parse, parseAllDocuments } from 'yaml';

interface Container {
  readonly name: string;
  readonly host: string;
  readonly command: readonly string[];
  readonly environment: readonly (readonly [string, string])[];
  readonly mounts: readonly (readonly string[])[];
  readonly probes: { readonly [name: string]: string };
}

const ports = await reservePorts();
const getAddress = (name: string): string => `127.0.77.1${name.at(-1)}`;
const shellQuote = (words: readonly string[]): string =>
  words.map((word) => `'${word.replaceAll("'", `'\\''`)}'`).join(' ');

function rewriteAddresses(name: string, content: string): string {
  return content
    .replaceAll(/0\.0\.0\.0|127\.0\.0\.1/g, getAddress(name))
    .replaceAll(/:820([012])\b/g, (_all, last) => `:${[ports.http, ports.peer, ports.grpc][Number(last)]}`);
}

function write(name: string, file: string, content: string): string {
  const path = resolve('containers', name, file);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, rewriteAddresses(name, content), { mode: 0o600 });
  return path;
}

function createVolume(name: string, volumeName: string): string {
  const path = resolve('containers', name, volumeName);
  mkdirSync(path, { recursive: true });
  return path;
}

function preparePods(manifest: string): readonly Container[] {
  const objects = parseAllDocuments(manifest).map((one) => one.toJS());
  const find = (kind: string, name: string) => objects.find((one) => one.kind === kind && one.metadata.name === name);
  const { spec } = find('StatefulSet', 'vault');
  const [container] = spec.template.spec.containers;
  const hasName = (expected: string) => (one: { name: string }) => one.name === expected;
  const mount = (pod: string, { name, mountPath }: { name: string; mountPath: string }): readonly string[] => {
    const { configMap, secret } = spec.template.spec.volumes.find(hasName(name)) ?? {};
    if (configMap === undefined && secret === undefined) return ['--bind', createVolume(pod, name), mountPath];
    const rendered = secret === undefined ? find('ConfigMap', configMap.name) : find('Secret', secret.secretName);
    if (rendered === undefined) cpSync(`secrets/${secret.secretName}`, createVolume(pod, name), { recursive: true });
    for (const [key, value] of Object.entries<string>(rendered?.data ?? {}))
      write(pod, `${name}/${key}`, secret === undefined ? value : atob(value));
    return ['--ro-bind', createVolume(pod, name), mountPath];
  };
  const probe = ({ scheme, port, path }: { scheme: string; port: string; path: string }): string =>
    `${scheme}://127.0.0.1:${container.ports.find(hasName(port)).containerPort}${path}`;
  return Array.from({ length: spec.replicas }, (_none, at) => `vault-${at}`).map((name) => ({
    name,
    host: `${name}.${spec.serviceName}.vault.svc`,
    command: container.command,
    // The manifest's only variable without a literal value refers to the pod's name.
    environment: container.env.map((one: { name: string; value?: string }) => [one.name, one.value ?? name]),
    mounts: container.volumeMounts.map((one: { name: string; mountPath: string }) => mount(name, one)),
    probes: { ready: probe(container.readinessProbe.httpGet), live: probe(container.livenessProbe.httpGet) },
  }));
}

function prepareServices(manifest: string): readonly Container[] {
  const project = parse(manifest);
  const image = readFileSync('deploy/container/Dockerfile', 'utf8');
  const command = (image.match(/(?<=^(ENTRYPOINT|CMD) ).*/gm) ?? []).flatMap((list): string[] => JSON.parse(list));
  return Object.keys(project.services).map((name) => {
    const { environment, volumes, secrets, tmpfs } = project.services[name];
    const mounts = tmpfs.map((path: string) => ['--tmpfs', path]);
    for (const { source, target } of secrets) mounts.push(['--ro-bind', project.secrets[source].file, target]);
    for (const { type, source, target } of volumes) {
      if (type === 'volume') mounts.push(['--bind', createVolume(name, source), target]);
      else mounts.push(['--ro-bind', write(name, basename(source), readFileSync(source, 'utf8')), target]);
    }
    return { name, host: name, command, environment: Object.entries<string>(environment), mounts, probes: {} };
  });
}

const containers = (process.argv[2] === 'helm' ? preparePods : prepareServices)(await text(process.stdin));
const hosts = containers.map(({ name, host }) => `${getAddress(name)} ${host}\n`).join('');
for (const { name, command, environment, mounts, probes } of containers) {
  const sandbox = [
    ...'bwrap --unshare-user --uid 1000 --gid 1000 --cap-drop ALL --die-with-parent --dev /dev --clearenv'.split(' '),
    ...['/usr', '/bin', '/lib', '/lib64', '/proc'].flatMap((path) => ['--ro-bind-try', path, path]),
    ...[
      ['--ro-bind', resolve('../opt/lockstep'), '/opt/lockstep'],
      ['--ro-bind', write(name, 'hosts', hosts), '/etc/hosts'],
      ...mounts,
    ].flat(),
    ...[
      ['PATH', '/opt/lockstep/bin:/usr/bin:/bin'],
      ['HOME', '/home/node'],
      ['LOCKSTEP_REQUEST_WORKERS', process.env['LOCKSTEP_REQUEST_WORKERS'] ?? '0'],
      ...environment,
    ].flatMap((pair) => ['--setenv', ...pair]),
  ];
  const exec = write(name, 'exec', `exec ${shellQuote(sandbox)} --remount-ro / "$@"`);
  write(name, 'start', `exec ${shellQuote(['sh', exec, '--info-fd', '3', ...command])}`);
  for (const [file, url] of Object.entries(probes)) write(name, file, `curl -fsk --noproxy '*' -o /dev/null '${url}'`);
}

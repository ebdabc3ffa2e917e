// The files that `agent enroll` and `agent add-service` write: the configuration, and next to it the secret ID and the
// CA.
import { chmodSync, existsSync, mkdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, parse, resolve } from 'node:path';
import { parseAgentConfig, readServiceNames } from '@lockstep/agent/config/agent-config';
import { parseSettings } from '@lockstep/service/delivery/setting';
import { createTrustedDirectory } from '@lockstep/agent/directory/open-directory';
import type { HostCredentials } from '@lockstep/reports/service-reports';
import { isEmptyDocument } from '@lockstep/yaml/bounded-yaml';
import { type Document, isMap, isScalar, isSeq, parseAllDocuments, parseDocument } from 'yaml';
import { createLocalError } from '../../program/failure.ts';
import { describeFileError, readOptionalFile } from '../../program/user-files.ts';
import type { EnrollmentToken } from '../host/enrollment-token.ts';

export interface AgentFiles extends Pick<EnrollmentToken, 'regions' | 'namespace'> {
  readonly configFile: string;
  readonly caPem: string | undefined;
  readonly services: readonly string[];
}

export interface PlannedFile {
  readonly path: string;
  readonly text: string;
  readonly mode: number;
}

/** An invited host has a name, and a machine that enrolls itself has a group. */
interface HostIdentitySettings {
  readonly host?: string;
  readonly hostGroup?: string;
  readonly login: { readonly [key: string]: string };
}

const placeholder: HostCredentials = { name: 'host', group: 'group', role_id: 'role', secret_id: 'secret' };

/** Throws if {@link writeAgentFiles} would fail, or the configuration would be invalid. It changes no file. */
export function requireWritableFiles(files: AgentFiles): void {
  stageFiles(planFiles(files, placeholder), () => undefined);
}

export function writeAgentFiles(files: AgentFiles, credentials: HostCredentials): void {
  replaceFiles(planFiles(files, credentials));
}

export function replaceFiles(files: readonly PlannedFile[]): void {
  stageFiles(files, renameSync);
}

/**
 * Returns a valid configuration with an entry that restarts the service's unit. The entry keeps its earlier settings.
 *
 * @param health - A shell command that replaces the health check.
 */
export function planServiceEntry(configFile: string, name: string, health: string | undefined): PlannedFile {
  const document = parseForEditing(readOptionalFile(configFile) ?? '');
  if (!isMap(document.get('services')))
    document.set(
      'services',
      document.createNode(Object.fromEntries(readServiceNames(configFile).map((key) => [key, {}]))),
    );
  const path = ['services', name];
  if (!document.hasIn(path) || isScalar(document.getIn(path, true))) document.setIn(path, document.createNode({}));
  const entry = document.getIn(path);
  if (!isMap(entry) || entry.has('user') || entry.has('group'))
    throw createLocalError(
      `${configFile}: ${name} must have no user, group or YAML alias, because its unit gets a user of its own`,
    );
  const setCommand = (key: string, ...words: readonly string[]): void =>
    entry.set(key, document.createNode(words, { flow: true }));
  if (!entry.has('reload')) setCommand('reload', 'systemctl', 'try-restart', name);
  if (health !== undefined) setCommand('health', 'sh', '-c', health);
  if (!entry.has('health')) setCommand('health', 'systemctl', 'is-active', name);
  const text = document.toString({ lineWidth: 0 });
  parseAgentConfig(text, configFile);
  return { path: configFile, text, mode: statSync(configFile).mode & 0o777 };
}

function parseForEditing(text: string): Document {
  const options = { schema: 'failsafe' };
  return (
    parseAllDocuments(text, options).find((document) => !isEmptyDocument(document)) ?? parseDocument(text, options)
  );
}

function planFiles(files: AgentFiles, credentials: HostCredentials): readonly PlannedFile[] {
  const { dir, name } = parse(files.configFile);
  const secretIdFile = `${name}-secret-id`;
  const login = { method: 'approle', role_id: credentials.role_id, secret_id_file: secretIdFile };
  return [
    { path: resolve(dir, secretIdFile), text: `${credentials.secret_id}\n`, mode: 0o600 },
    ...planConfiguration(files, { host: credentials.name, login }),
  ];
}

/** Returns a valid configuration, and its CA file. It keeps the settings that an enrollment does not replace. */
export function planConfiguration(files: AgentFiles, identity: HostIdentitySettings): readonly PlannedFile[] {
  const { configFile, caPem, regions, namespace } = files;
  const { dir, name } = parse(configFile);
  const caFile = `${name}-ca.pem`;
  const before = readOptionalFile(configFile) ?? '';
  // The bounded parser checks the text. Its own document has lost the aliases, so it cannot be written back.
  parseSettings(before, configFile);
  const document = parseForEditing(before);
  if (document.contents !== null && !isMap(document.contents))
    throw createLocalError(`${configFile} is not a YAML mapping`, 'Correct or delete it. The token is still valid.');
  if (document.has('login') && document.has('workloads') && !document.has('host') && !document.has('host_group'))
    throw createLocalError(
      `the workloads in ${configFile} use a login that enrolling would replace`,
      'They would lose their access. To enroll anyway, remove login from the file. The token is still valid.',
    );
  const [region, addresses] = regions[0] ?? [];
  const settings = {
    host: identity.host,
    host_group: identity.hostGroup,
    address: regions.length === 1 ? addresses : Object.fromEntries(regions),
    region: regions.length === 1 ? undefined : region,
    ca_cert: caPem === undefined ? undefined : caFile,
    namespace: namespace || undefined,
    login: identity.login,
  };
  for (const [key, value] of Object.entries(settings))
    if (value !== undefined) document.set(key, document.createNode(value, { aliasDuplicateObjects: false }));
    // An empty document is no mapping yet, and `delete` would throw.
    else if (document.has(key)) document.delete(key);
  for (const service of files.services) addService(document, service);
  const text = document.toString({ lineWidth: 0 });
  parseAgentConfig(text, configFile);
  return [
    ...(caPem === undefined ? [] : [{ path: resolve(dir, caFile), text: caPem, mode: 0o644 }]),
    { path: configFile, text, mode: existsSync(configFile) ? statSync(configFile).mode & 0o777 : 0o644 },
  ];
}

function addService(document: Document, name: string): void {
  const services = document.get('services');
  if (isMap(services)) {
    if (!services.has(name)) services.set(name, document.createNode({}));
  } else if (isSeq(services)) {
    if (!services.items.some((item) => (isScalar(item) ? item.value === name : isMap(item) && item.has(name))))
      services.add(document.createNode(name));
  } else document.set('services', document.createNode([...new Set([services || name, name])]));
}

/** Writes all files under temporary names, and then calls `commit` for each. */
function stageFiles(files: readonly PlannedFile[], commit: (temporary: string, path: string) => void): void {
  if (process.geteuid?.() === 0) for (const { path } of files) prepareDirectoryAsRoot(path);
  const getTemporary = (path: string): string => `${path}.${process.pid}`;
  const forEach = (action: (file: PlannedFile) => void): void => {
    for (const file of files)
      try {
        action(file);
      } catch (cause) {
        throw createLocalError(
          `cannot write the file ${file.path} (${describeFileError(cause)})`,
          'Run the command as root, or set --config.',
        );
      }
  };
  try {
    forEach(({ path, text, mode }) => {
      if (mkdirSync(dirname(path), { recursive: true, mode: 0o755 }) !== undefined) chmodSync(dirname(path), 0o755);
      writeFileSync(getTemporary(path), text, { mode, flag: 'wx', flush: true });
      // Whatever the umask, `lockstep run` must be able to read the address and the CA as another user.
      chmodSync(getTemporary(path), mode);
    });
    forEach(({ path }) => commit(getTemporary(path), path));
  } finally {
    for (const { path } of files) if (existsSync(getTemporary(path))) rmSync(getTemporary(path));
  }
}

/**
 * Another user who controls the path could redirect root's writes, or add a command that the agent would run as root.
 */
function prepareDirectoryAsRoot(file: string): void {
  try {
    createTrustedDirectory(dirname(file), 0o755);
  } catch (cause) {
    if (!(cause instanceof Error)) throw cause;
    throw createLocalError(
      `cannot write the file ${file}: ${cause.message}`,
      'Correct the directory, or set --config.',
    );
  }
}

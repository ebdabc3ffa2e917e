import type { RotationRules } from '@lockstep/audit/file/rotation';
import { devicesMax, rotationAgeMinMs, rotationBytes, rotationBytesMin } from '@lockstep/audit/limits';
import { parseDuration } from '@lockstep/contract/duration';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import type { ConfigReader } from '../../node/config-reader.ts';
import { prepareDevice, sinkKind, sinkKindNames } from './prepare-device.ts';

/** A device that this node's configuration names. */
export interface AuditDeviceConfig {
  /** As `sys/audit` has them: file, http, socket, syslog. */
  readonly type: string;
  /** Of a file. */
  readonly path?: string;
  /** As `sys/audit` lists it; `file` unless given. */
  readonly name?: string;
  readonly description?: string;
  /** Vault's options, as they are listed. */
  readonly options?: { readonly [name: string]: string };
  /** Those that the configuration took from files, which are listed by the files' names. */
  readonly fromFiles?: { readonly [name: string]: string };
  /** Of a file. Undefined: an outside tool moves it, or nobody does. */
  readonly rotation?: RotationRules | undefined;
}

/** What whoever may write `sys/audit` can have this node write to. */
export interface AuditBounds {
  /** For files, and for nothing else. */
  readonly directory: string | undefined;
  /** `host:port`, or the path of a socket. */
  readonly addresses: readonly string[];
  readonly allowsPrefix: boolean;
  readonly rotation: RotationRules | undefined;
}

const nameRule = 'at most 128 letters, digits, dots, dashes and underscores';

export function readAuditDevices(read: ConfigReader, raw: unknown): readonly AuditDeviceConfig[] {
  const devices = read.list(raw, 'audit').map((device, at) => readDevice(read, device, at));
  if (devices.length === 0)
    read.refuse('audit', 'must name at least one sink: no request is answered without an audit line');
  if (devices.length > devicesMax) read.refuse('audit', `must name at most ${devicesMax}`);
  if (new Set(devices.map(({ name }) => name)).size !== devices.length)
    read.refuse('audit', 'must have different names');
  const paths = devices.flatMap(({ path }) => (path === undefined ? [] : [path]));
  // One would put aside, and compress, what the other still writes.
  if (new Set(paths).size !== paths.length) read.refuse('audit', 'must name each file once');
  return devices;
}

/** Undefined where `sys/audit` enables nothing on this node. */
export function readAuditBounds(read: ConfigReader, raw: unknown): AuditBounds | undefined {
  if (raw === undefined) return undefined;
  const at = 'audit_by_api';
  const given = read.object(raw, at, ['directory', 'addresses', 'allow_prefix', 'rotate']);
  const { directory, addresses = [], allow_prefix: allowsPrefix = false, rotate } = given;
  if (typeof allowsPrefix !== 'boolean') return read.refuse(`${at}.allow_prefix`, 'must be true or false');
  return {
    directory: directory === undefined ? undefined : read.path(directory, `${at}.directory`),
    addresses: read.list(addresses, `${at}.addresses`).map((one, n) => read.text(one, `${at}.addresses[${n}]`)),
    allowsPrefix,
    rotation: rotate === undefined ? undefined : readRotation(read, rotate, `${at}.rotate`),
  };
}

function readDevice(read: ConfigReader, raw: unknown, at: number): AuditDeviceConfig {
  const name = `audit[${at}]`;
  const device = read.object(raw, name, ['type', 'path', 'name', 'description', 'options', 'rotate']);
  const { type } = device;
  if (typeof type !== 'string' || sinkKind(type) === undefined)
    return read.refuse(`${name}.type`, `must be ${sinkKindNames.join(', ')}`);
  const common = {
    type,
    name: read.match(
      device['name'] ?? (at === 0 ? type : `${type}-${at + 1}`),
      `${name}.name`,
      /^[\w.-]{1,128}$/,
      nameRule,
    ),
    description: device['description'] === undefined ? '' : read.text(device['description'], `${name}.description`),
    ...readOptions(read, device['options'], `${name}.options`),
  };
  const checked = type === 'file' ? readFile(read, { device, name, common }) : common;
  if (type !== 'file' && (device['path'] ?? device['rotate']) !== undefined)
    return read.refuse(name, 'must have path and rotate only where its type is file');
  try {
    prepareDevice(checked);
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
    return read.refuse(`${name}.options`, `can't be used: ${error.message}`);
  }
  return checked;
}

function readFile(
  read: ConfigReader,
  of: {
    readonly device: { readonly [key: string]: unknown };
    readonly name: string;
    readonly common: AuditDeviceConfig;
  },
): AuditDeviceConfig {
  const { device, name, common } = of;
  const given = device['path'] ?? common.options?.['file_path'];
  const file = { ...common, path: given === 'stdout' ? 'stdout' : read.path(given, `${name}.path`) };
  if (device['rotate'] === undefined) return file;
  if (given === 'stdout') return read.refuse(`${name}.rotate`, 'must not be given for stdout');
  return { ...file, rotation: readRotation(read, device['rotate'], `${name}.rotate`) };
}

/** Values may name a file that has them (`file://token`), so that no configuration holds a secret. */
function readOptions(read: ConfigReader, raw: unknown, name: string): Pick<AuditDeviceConfig, 'options' | 'fromFiles'> {
  if (raw === undefined) return {};
  if (!isObject(raw)) return read.refuse(name, 'must be an object');
  const options: { [key: string]: string } = {};
  const fromFiles: { [key: string]: string } = {};
  const resolved = (value: unknown, at: string): unknown =>
    typeof value === 'string' && value.startsWith('file://')
      ? read.file(value.slice('file://'.length), at).trimEnd()
      : value;
  for (const [key, value] of Object.entries(raw)) {
    const at = `${name}.${key}`;
    // Headers are an object, or the JSON of one, as Vault takes it.
    const members = isObject(value) ? value : undefined;
    const taken =
      members === undefined
        ? resolved(value, at)
        : Object.fromEntries(
            Object.entries(members).map(([member, one]) => [member, resolved(one, `${at}.${member}`)]),
          );
    options[key] = spelled(value);
    if (spelled(taken) !== options[key]) fromFiles[key] = spelled(taken);
  }
  return { options, ...(Object.keys(fromFiles).length === 0 ? {} : { fromFiles }) };
}

function spelled(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}

function readRotation(read: ConfigReader, raw: unknown, name: string): RotationRules {
  const rotate = read.object(raw, name, ['max_bytes', 'max_age', 'compress', 'keep_files', 'keep_for']);
  const number = (key: string, min: number): number | undefined => {
    const value = rotate[key];
    if (value === undefined || (typeof value === 'number' && Number.isSafeInteger(value) && value >= min)) return value;
    return read.refuse(`${name}.${key}`, `must be a whole number, at least ${min}`);
  };
  const compress = rotate['compress'] ?? true;
  if (typeof compress !== 'boolean') return read.refuse(`${name}.compress`, 'must be true or false');
  const ageOf = (key: string): number | undefined => durationOf(read, rotate[key], `${name}.${key}`);
  return {
    maxBytes: number('max_bytes', rotationBytesMin) ?? rotationBytes,
    maxAgeMs: ageOf('max_age'),
    compress,
    keepFiles: number('keep_files', 1),
    keepMs: ageOf('keep_for'),
  };
}

function durationOf(read: ConfigReader, raw: unknown, name: string): number | undefined {
  if (raw === undefined) return undefined;
  try {
    const ms = parseDuration(name, raw) * 1000;
    if (ms >= rotationAgeMinMs) return ms;
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
  }
  return read.refuse(name, 'must be a duration of an hour at least, such as "24h"');
}

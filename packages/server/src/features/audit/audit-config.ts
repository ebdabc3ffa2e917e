import { dirname, resolve } from 'node:path';
import type { RotationRules } from '@lockstep/audit/file/rotation';
import { devicesMax, rotationAgeMinMs, rotationBytes, rotationBytesMin } from '@lockstep/audit/limits';
import { parseDuration } from '@lockstep/contract/duration';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { z } from 'zod';
import {
  areUnique,
  checked,
  filePath,
  flag,
  identifier,
  list,
  nonEmptyString,
  readReferencedFile,
  reject,
  section,
} from '../../config-reader.ts';
import { prepareDevice, sinkKindNames } from './prepare-device.ts';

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

const ageRule = 'must be a duration of an hour at least, such as "24h"';
const ageMs = z.union([z.string(), z.number()], ageRule).transform(
  checked((raw) => {
    try {
      const ms = parseDuration('age', raw) * 1000;
      if (ms >= rotationAgeMinMs) return ms;
    } catch (error) {
      if (!(error instanceof LockstepError)) throw error;
    }
    return reject([], ageRule);
  }),
);
const atLeast = (min: number): z.ZodInt => z.int(`must be a whole number, at least ${min}`).min(min);

const rotationSchema = section({
  max_bytes: atLeast(rotationBytesMin).default(rotationBytes).describe('Size at which the file is rotated.'),
  max_age: ageMs.optional().describe('Age at which the file is rotated, at least 1h.'),
  compress: flag.nullish().describe('Compress rotated files. Default: true.'),
  keep_files: atLeast(1).optional().describe('Number of rotated files to retain. Default: all.'),
  keep_for: ageMs.optional().describe('Retention period of rotated files, at least 1h. Default: unlimited.'),
}).transform(
  (given): RotationRules => ({
    maxBytes: given.max_bytes,
    maxAgeMs: given.max_age,
    compress: given.compress ?? true,
    keepFiles: given.keep_files,
    keepMs: given.keep_for,
  }),
);

const deviceSchema = section({
  type: z.enum(sinkKindNames, `must be ${sinkKindNames.join(', ')}`).describe('Type of the audit device.'),
  path: nonEmptyString.nullish().describe('Path of the audit file, or `stdout`. File devices only.'),
  name: identifier.nullish().describe('Name in `sys/audit`. Default: the type, numbered from the second device on.'),
  description: nonEmptyString.optional().describe('Description in `sys/audit`.'),
  options: z
    .record(z.string(), z.unknown(), 'must be an object')
    .optional()
    .describe('Device options, as in Vault. A value of the form `file://PATH` is read from that file.'),
  rotate: rotationSchema.optional().describe('Rotation and retention. File devices only. Default: no rotation.'),
});

/** Schema of `audit` in the configuration file `file`. */
export function auditDevicesSchema(file: string): z.ZodType<readonly AuditDeviceConfig[]> {
  return list(deviceSchema.transform(checked((device) => readDevice(file, device))))
    .min(1, 'must name at least one sink: no request is answered without an audit line')
    .max(devicesMax, `must name at most ${devicesMax}`)
    .transform(
      checked((given) => {
        const devices = given.map((device, at) => ({
          name: at === 0 ? device.type : `${device.type}-${at + 1}`,
          ...device,
        }));
        if (!areUnique(devices.map(({ name }) => name))) reject([], 'must have different names');
        // One would put aside, and compress, what the other still writes.
        if (!areUnique(devices.flatMap(({ path }) => path ?? []))) reject([], 'must name each file once');
        return devices;
      }),
    );
}

/** Schema of `audit_by_api` in the configuration file `file`. */
export function auditBoundsSchema(file: string): z.ZodType<AuditBounds> {
  return section({
    directory: filePath(file).optional().describe('Directory in which file devices may write.'),
    addresses: list(nonEmptyString).default([]).describe('Allowed destinations: `host:port` or a socket path.'),
    allow_prefix: flag.default(false).describe('Allow the `prefix` option.'),
    rotate: rotationSchema.optional().describe('Rotation and retention of file devices enabled through the API.'),
  }).transform(({ directory, addresses, allow_prefix, rotate }) => ({
    directory,
    addresses,
    allowsPrefix: allow_prefix,
    rotation: rotate,
  }));
}

function readDevice(file: string, given: z.output<typeof deviceSchema>): AuditDeviceConfig {
  const { type, name, description = '', rotate } = given;
  let device: AuditDeviceConfig = {
    type,
    description,
    ...(typeof name === 'string' ? { name } : {}),
    ...readOptions(file, given.options),
  };
  if (type === 'file') {
    const path = given.path ?? (device.options?.['file_path'] || reject(['path'], 'must be a string, not empty'));
    if (path === 'stdout' && rotate !== undefined) reject(['rotate'], 'must not be given for stdout');
    device = { ...device, path: path === 'stdout' ? path : resolve(dirname(file), path), rotation: rotate };
  } else if ((given.path ?? rotate) !== undefined) reject([], 'must have path and rotate only where its type is file');
  try {
    prepareDevice(device);
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
    reject(['options'], `can't be used: ${error.message}`);
  }
  return device;
}

/** Values may name a file that has them (`file://token`), so that no configuration holds a secret. */
function readOptions(file: string, raw: object | undefined): Pick<AuditDeviceConfig, 'options' | 'fromFiles'> {
  if (raw === undefined) return {};
  const options: { [key: string]: string } = {};
  const fromFiles: { [key: string]: string } = {};
  const resolved = (value: unknown, at: string[]): unknown =>
    typeof value === 'string' && value.startsWith('file://')
      ? readReferencedFile(file, value.slice('file://'.length), at).trimEnd()
      : value;
  for (const [key, value] of Object.entries(raw)) {
    const at = ['options', key];
    // Headers are an object, or the JSON of one, as Vault takes it.
    const members = isObject(value) ? value : undefined;
    const taken =
      members === undefined
        ? resolved(value, at)
        : Object.fromEntries(Object.entries(members).map(([member, one]) => [member, resolved(one, [...at, member])]));
    options[key] = spelled(value);
    if (spelled(taken) !== options[key]) fromFiles[key] = spelled(taken);
  }
  return { options, ...(Object.keys(fromFiles).length === 0 ? {} : { fromFiles }) };
}

function spelled(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}

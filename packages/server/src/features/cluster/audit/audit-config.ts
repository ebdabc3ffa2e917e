import { dirname, resolve } from 'node:path';
import type { AuditRotationRules } from '@lockstep/audit/file/rotation';
import { findStandardStream } from '@lockstep/audit/file/standard-output';
import { fileRotationBytesDefault, fileRotationBytesMin } from '@lockstep/audit/limits';
import { unauthenticatedFileSuffix } from '@lockstep/audit/unauthenticated-log';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { z } from 'zod';
import {
  areUnique,
  withConfigErrorsAsZodIssues,
  createDurationSchema,
  createFilePathSchema,
  booleanSchema,
  identifierSchema,
  createListSchema,
  nonEmptyStringSchema,
  readReferencedFile,
  rejectConfigValue,
  createConfigSectionSchema,
} from '../../../config-reader.ts';
import { prepareAuditDevice, auditDeviceTypeNames, type AuditDeviceConfig } from './prepare-device.ts';

/** Default limit on the total size of a device's files. It fits the Helm chart's 10 GiB volume with room to spare. */
const auditFilesTotalBytesDefault = 4096 * 1024 * 1024;
/** Minimum configurable rotation age. Hourly files are granular enough for searches. */
const fileRotationAgeMsMin = 3_600_000;
/** Maximum audit devices per cluster. Every line is written to all of them. */
const devicesMax = 16;

/** Restrictions on the audit devices that can be enabled through `sys/audit`. */
export interface AuditApiRestrictions extends Retention {
  /** Directory for the log files of audit devices that are enabled through the API. */
  readonly directory: string | undefined;
  /** Allowed destinations, each a `host:port` or a socket path. */
  readonly addresses: readonly string[];
  readonly allowsPrefix: boolean;
}

type Retention = Pick<AuditDeviceConfig, 'rotation' | 'unauthenticatedBytesMax'>;

const ageMs = createDurationSchema(fileRotationAgeMsMin, 'must be a duration of at least one hour, such as "24h"');
const atLeast = (min: number): z.ZodInt => z.int(`must be a whole number, at least ${min}`).min(min);

const rotationSettingsSchema = createConfigSectionSchema({
  enabled: booleanSchema.nullish().describe('Set to false if an external tool rotates the file. Default: true.'),
  max_bytes: atLeast(fileRotationBytesMin)
    .default(fileRotationBytesDefault)
    .describe('Size at which the file is rotated.'),
  max_age: ageMs.optional().describe('Age at which the file is rotated, at least 1h.'),
  compress: booleanSchema.nullish().describe('Compress rotated files. Default: true.'),
  keep_files: atLeast(1).optional().describe('Number of rotated files to retain. Default: all.'),
  keep_for: ageMs.optional().describe('Retention period of rotated files, at least 1h. Default: unlimited.'),
  max_total_bytes: atLeast(0)
    .optional()
    .describe(
      'Total size above which the oldest files are deleted, or 0 for no limit. Default: 4 GiB, or no limit if `keep_files` or `keep_for` is set.',
    ),
  unauthenticated_max_total_bytes: atLeast(0)
    .optional()
    .describe(
      'Like `max_total_bytes`, for the separate files of unauthenticated requests. It applies even if `enabled` is false. Default: a quarter of `max_total_bytes`, or else four times `max_bytes`.',
    ),
});
const rotationSchema = rotationSettingsSchema.transform(withConfigErrorsAsZodIssues(readRetention));

type RotationSettings = z.output<typeof rotationSettingsSchema>;

function readRetention({ unauthenticated_max_total_bytes: bytes, ...given }: RotationSettings): Retention {
  if (bytes !== undefined && bytes !== 0 && bytes < 2 * fileRotationBytesMin)
    rejectConfigValue(['unauthenticated_max_total_bytes'], `must be 0, or at least ${2 * fileRotationBytesMin}`);
  return { rotation: readRotation(given), unauthenticatedBytesMax: bytes };
}

function readRotation(given: RotationSettings): AuditRotationRules | undefined {
  const { enabled, max_bytes: maxBytes, ...optional } = given;
  if (enabled === false) {
    if (maxBytes !== fileRotationBytesDefault || Object.keys(optional).length > 0)
      rejectConfigValue([], 'must have no other keys if enabled is false');
    return undefined;
  }
  // Apply the default size limit only if the operator has set no retention, because the limit could delete files
  // earlier than configured.
  const hasRetention = given.keep_files !== undefined || given.keep_for !== undefined;
  const totalBytes = given.max_total_bytes ?? (hasRetention ? 0 : Math.max(auditFilesTotalBytesDefault, 2 * maxBytes));
  if (totalBytes !== 0 && totalBytes < 2 * maxBytes)
    rejectConfigValue(['max_total_bytes'], `must be 0, or at least twice max_bytes (${2 * maxBytes})`);
  return {
    maxBytes,
    maxAgeMs: given.max_age,
    compress: given.compress ?? true,
    keepFiles: given.keep_files,
    keepMs: given.keep_for,
    // The total size limit includes the current audit file, so subtract that file's maximum size.
    keepBytes: totalBytes === 0 ? undefined : totalBytes - maxBytes,
  };
}

/** Returns the rotation rules for a `rotate` setting, which may be absent. */
function resolveRetention(rotate: Retention | undefined): Retention {
  if (rotate !== undefined) return rotate;
  const { rotation } = rotationSchema.parse({});
  return { rotation: rotation && { ...rotation, isDefault: true } };
}

const deviceSchema = createConfigSectionSchema({
  type: z
    .enum(auditDeviceTypeNames, `must be ${auditDeviceTypeNames.join(', ')}`)
    .describe('Type of the audit device.'),
  path: nonEmptyStringSchema.nullish().describe('Path of the audit file, or `stdout`. File devices only.'),
  name: identifierSchema
    .nullish()
    .describe('Name in `sys/audit`. Default: the type, numbered from the second device on.'),
  description: nonEmptyStringSchema.optional().describe('Description in `sys/audit`.'),
  options: z
    .record(z.string(), z.unknown(), 'must be an object')
    .optional()
    .describe('Device options, as in Vault. A value of the form `file://PATH` is read from that file.'),
  rotate: rotationSchema
    .optional()
    .describe('Rotation and retention. File devices only. Default: rotate at 256 MiB and retain 4 GiB.'),
});

/** Returns the schema of the `audit` setting. Paths are relative to the configuration file `file`. */
export function createAuditDevicesSchema(file: string): z.ZodType<readonly AuditDeviceConfig[]> {
  return createListSchema(deviceSchema.transform(withConfigErrorsAsZodIssues((device) => readDevice(file, device))))
    .min(1, 'must name at least one device: every request must be audited')
    .max(devicesMax, `must name at most ${devicesMax}`)
    .transform(
      withConfigErrorsAsZodIssues((given) => {
        const devices = given.map((device, at) => ({
          name: at === 0 ? device.type : `${device.type}-${at + 1}`,
          ...device,
        }));
        if (!areUnique(devices.map(({ name }) => name))) rejectConfigValue([], 'must have different names');
        // Audit devices must not share a file. One device could rotate the file while another is still writing to it.
        if (!areUnique(devices.flatMap(({ path }) => path ?? []))) rejectConfigValue([], 'must name each file once');
        if (devices.some(({ path }) => path?.endsWith(unauthenticatedFileSuffix)))
          rejectConfigValue(
            [],
            `must name no file that ends in ${unauthenticatedFileSuffix}, because each device creates one`,
          );
        return devices;
      }),
    );
}

/** Returns the schema of the `audit_by_api` setting. Paths are relative to the configuration file `file`. */
export function createAuditApiRestrictionsSchema(file: string): z.ZodType<AuditApiRestrictions> {
  return createConfigSectionSchema({
    directory: createFilePathSchema(file).optional().describe('Directory in which file devices may write.'),
    addresses: createListSchema(nonEmptyStringSchema)
      .default([])
      .describe('Allowed destinations: `host:port` or a socket path.'),
    allow_prefix: booleanSchema.default(false).describe('Allow the `prefix` option.'),
    rotate: rotationSchema.optional().describe('Rotation and retention of file devices enabled through the API.'),
  }).transform(({ directory, addresses, allow_prefix, rotate }) => ({
    directory,
    addresses,
    allowsPrefix: allow_prefix,
    ...resolveRetention(rotate),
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
    const path =
      given.path ?? (device.options?.['file_path'] || rejectConfigValue(['path'], 'must be a non-empty string'));
    const stream = findStandardStream(path);
    if (stream !== undefined && rotate !== undefined) rejectConfigValue(['rotate'], `must not be given for ${stream}`);
    device =
      stream !== undefined
        ? { ...device, path }
        : { ...device, path: resolve(dirname(file), path), ...resolveRetention(rotate) };
  } else if ((given.path ?? rotate) !== undefined)
    rejectConfigValue([], 'may have path and rotate only if its type is file');
  try {
    prepareAuditDevice(device);
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
    rejectConfigValue(['options'], `can't be used: ${error.message}`);
  }
  return device;
}

/**
 * Parses device options. A value may reference a file (`file://token`), which keeps secrets out of the configuration.
 */
function readOptions(file: string, raw: object | undefined): Pick<AuditDeviceConfig, 'options' | 'fromFiles'> {
  if (raw === undefined) return {};
  const options: { [key: string]: string } = {};
  const fromFiles: { [key: string]: string } = {};
  const resolveFileReference = (value: unknown, at: string[]): unknown =>
    typeof value === 'string' && value.startsWith('file://')
      ? readReferencedFile(file, value.slice('file://'.length), at).trimEnd()
      : value;
  for (const [key, value] of Object.entries(raw)) {
    const at = ['options', key];
    // Headers may be an object or, as in Vault, a JSON-encoded object.
    const members = isObject(value) ? value : undefined;
    const resolvedValue =
      members === undefined
        ? resolveFileReference(value, at)
        : Object.fromEntries(
            Object.entries(members).map(([member, one]) => [member, resolveFileReference(one, [...at, member])]),
          );
    options[key] = formatOption(value);
    if (formatOption(resolvedValue) !== options[key]) fromFiles[key] = formatOption(resolvedValue);
  }
  return { options, ...(Object.keys(fromFiles).length === 0 ? {} : { fromFiles }) };
}

function formatOption(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}

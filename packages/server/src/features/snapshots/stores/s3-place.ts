import { createHash } from 'node:crypto';
import type { S3Client, S3ClientConfig } from '@aws-sdk/client-s3';
import { LockstepError } from '@lockstep/contract/errors';
import type { Secret } from '@lockstep/contract/secret';
import { optionalPackage } from '@lockstep/seal/optional-package';
import { keptNamesMax, s3ConnectMs, s3IdleMs, uploadPartBytes, uploadPartsMax } from './limits.ts';
import { isOwnName } from './own-name.ts';
import type { KeptFile, Place, Take } from './place.ts';

/**
 * S3 connection options. Omitted values come from the AWS SDK's defaults: the environment, a profile, or the instance
 * or pod role.
 */
export interface S3Options {
  readonly region?: string | undefined;
  readonly endpoint?: string | undefined;
  /** Puts the bucket in the URL path instead of the host name, as most non-AWS servers require. */
  readonly pathStyle?: boolean | undefined;
  readonly accessKey?: { readonly id: string; readonly secret: Secret; readonly session?: Secret } | undefined;
}

type S3 = typeof import('@aws-sdk/client-s3');

interface Bucket {
  readonly s3: S3;
  readonly client: S3Client;
  readonly bucket: string;
  /** Prefix of the object keys, with a trailing slash unless empty. */
  readonly below: string;
  readonly at: string;
}

/** Creates a backup store under a prefix in an AWS S3 or S3-compatible bucket. */
export async function s3Place(
  { bucket, prefix }: { readonly bucket: string; readonly prefix: string },
  options: S3Options,
): Promise<Place> {
  const s3 = await optionalPackage('@aws-sdk/client-s3', () => import('@aws-sdk/client-s3'));
  const below = prefix === '' ? '' : `${prefix}/`;
  const at = `s3://${bucket}/${prefix}`.replace(/\/$/, '');
  const place: Bucket = { s3, client: new s3.S3Client(clientConfig(options)), bucket, below, at };
  return {
    at,
    list: async () => await list(place),
    add: async (name, fill) => await add(place, name, fill),
    read: async (name, take) => {
      const got = new s3.GetObjectCommand({ Bucket: bucket, Key: below + name });
      const { Body: body } = await asked(place, name, place.client.send(got));
      if (body === undefined) throw new LockstepError('unavailable', `the response for ${at}/${name} has no body`);
      const data: AsyncIterable<Uint8Array> = body.transformToWebStream();
      const pieces = data[Symbol.asyncIterator]();
      for (;;) {
        const next = await asked(place, name, pieces.next());
        if (next.done === true) return;
        await take(next.value);
      }
    },
    remove: async (name) => {
      await asked(place, name, place.client.send(new s3.DeleteObjectCommand({ Bucket: bucket, Key: below + name })));
    },
    clean: async (beforeMs) => await abortOld(place, beforeMs),
  };
}

function clientConfig({ region, endpoint, pathStyle, accessKey }: S3Options): S3ClientConfig {
  // Non-AWS servers have no regions, but request signing needs a region name.
  const named = region ?? (endpoint === undefined ? undefined : 'us-east-1');
  return {
    ...(named === undefined ? {} : { region: named }),
    ...(endpoint === undefined ? {} : { endpoint }),
    ...(pathStyle === undefined ? {} : { forcePathStyle: pathStyle }),
    ...(accessKey === undefined
      ? {}
      : {
          credentials: {
            accessKeyId: accessKey.id,
            secretAccessKey: accessKey.secret.revealText(),
            ...(accessKey.session === undefined ? {} : { sessionToken: accessKey.session.revealText() }),
          },
        }),
    // Non-AWS servers do not support the SDK's newer checksums. Each part carries an MD5, which all servers verify.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    requestHandler: { connectionTimeout: s3ConnectMs, socketTimeout: s3IdleMs },
  };
}

async function list(place: Bucket): Promise<readonly KeptFile[]> {
  const { s3, client, bucket, below, at } = place;
  const files: KeptFile[] = [];
  let token: string | undefined;
  do {
    const command = new s3.ListObjectsV2Command({
      Bucket: bucket,
      Prefix: below,
      Delimiter: '/',
      ...(token === undefined ? {} : { ContinuationToken: token }),
    });
    const page = await asked(place, '', client.send(command));
    for (const { Key: key = '', Size: bytes = 0 } of page.Contents ?? [])
      if (key.length > below.length) files.push({ name: key.slice(below.length), bytes });
    if (files.length > keptNamesMax)
      throw new LockstepError(
        'too-large',
        `${at} has more than ${keptNamesMax} files: give the snapshots a prefix of their own`,
      );
    token = page.IsTruncated === true ? page.NextContinuationToken : undefined;
  } while (token !== undefined);
  return files.toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/** Uploads an object. S3 makes it visible only when the upload completes. */
async function add(place: Bucket, name: string, fill: (take: Take) => Promise<void>): Promise<void> {
  // Not atomic, but some S3 servers reject If-None-Match. Without s3:ListBucket a missing object returns 403, not 404.
  const head = new place.s3.HeadObjectCommand({ Bucket: place.bucket, Key: place.below + name });
  if ((await place.client.send(head).catch(() => undefined)) !== undefined)
    throw new LockstepError('failed-precondition', `${place.at}/${name} already exists`);
  const upload = new Upload(place, name);
  try {
    await fill(async (data) => await upload.take(data));
    await upload.finish();
  } catch (fault) {
    await upload.abort();
    throw fault;
  }
}

/** A multipart upload that buffers one part in memory. An object that fits in one part is sent with a single PUT. */
class Upload {
  readonly #place: Bucket;
  readonly #name: string;
  readonly #to: { readonly Bucket: string; readonly Key: string };
  readonly #parts: { readonly PartNumber: number; readonly ETag: string | undefined }[] = [];
  #id: string | undefined;
  #waiting: Uint8Array[] = [];
  #held = 0;
  #bytes = 0;

  constructor(place: Bucket, name: string) {
    this.#place = place;
    this.#name = name;
    this.#to = { Bucket: place.bucket, Key: place.below + name };
  }

  async take(data: Uint8Array): Promise<void> {
    // Copy the data, because the caller may reuse its buffer.
    this.#waiting.push(Buffer.from(data));
    this.#held += data.length;
    this.#bytes += data.length;
    while (this.#held > uploadPartBytes) {
      const all = Buffer.concat(this.#waiting);
      this.#waiting = [all.subarray(uploadPartBytes)];
      this.#held -= uploadPartBytes;
      await this.#send(all.subarray(0, uploadPartBytes));
    }
  }

  async finish(): Promise<void> {
    const { s3, client } = this.#place;
    const rest = Buffer.concat(this.#waiting);
    if (this.#id === undefined) {
      const whole = new s3.PutObjectCommand({ ...this.#to, Body: rest, ContentMD5: md5(rest) });
      await this.#asked(client.send(whole));
    } else {
      await this.#send(rest);
      const upload = { UploadId: this.#id, MultipartUpload: { Parts: this.#parts } };
      await this.#asked(client.send(new s3.CompleteMultipartUploadCommand({ ...this.#to, ...upload })));
      this.#id = undefined;
    }
    const { ContentLength: bytes } = await this.#asked(client.send(new s3.HeadObjectCommand(this.#to)));
    if (bytes === this.#bytes) return;
    await this.#asked(client.send(new s3.DeleteObjectCommand(this.#to)));
    throw new LockstepError(
      'unavailable',
      `${this.#place.at}/${this.#name} has ${bytes} bytes after the upload, expected ${this.#bytes}`,
    );
  }

  /** Aborts the upload. If that fails, `removeIncomplete` cleans it up later. */
  async abort(): Promise<void> {
    if (this.#id === undefined) return;
    const { s3, client } = this.#place;
    await client.send(new s3.AbortMultipartUploadCommand({ ...this.#to, UploadId: this.#id })).catch(() => undefined);
  }

  async #send(data: Buffer): Promise<void> {
    const { s3, client } = this.#place;
    if (this.#parts.length >= uploadPartsMax)
      throw new LockstepError(
        'too-large',
        `a snapshot above ${(uploadPartBytes * uploadPartsMax) / 2 ** 30} GiB can't be kept in a bucket`,
      );
    if (this.#id === undefined) {
      const begun = await this.#asked(client.send(new s3.CreateMultipartUploadCommand(this.#to)));
      this.#id = begun.UploadId;
    }
    const part = { UploadId: this.#id, PartNumber: this.#parts.length + 1 };
    const command = new s3.UploadPartCommand({ ...this.#to, ...part, Body: data, ContentMD5: md5(data) });
    const { ETag } = await this.#asked(client.send(command));
    this.#parts.push({ PartNumber: part.PartNumber, ETag });
  }

  async #asked<T>(answer: Promise<T>): Promise<T> {
    return await asked(this.#place, this.#name, answer);
  }
}

function md5(data: Buffer): string {
  return createHash('md5').update(data).digest('base64');
}

async function abortOld(place: Bucket, beforeMs: number): Promise<void> {
  const { s3, client, bucket, below } = place;
  const command = new s3.ListMultipartUploadsCommand({ Bucket: bucket, Prefix: `${below}lockstep-` });
  const { Uploads: uploads = [] } = await asked(place, '', client.send(command));
  for (const { Key, UploadId, Initiated } of uploads) {
    if (!isOwnName(Key?.slice(below.length) ?? '')) continue;
    if (Initiated === undefined || Initiated.getTime() >= beforeMs) continue;
    await asked(place, '', client.send(new s3.AbortMultipartUploadCommand({ Bucket: bucket, Key, UploadId })));
  }
}

/** Converts an AWS SDK error to an `unavailable` error that names the S3 location. */
async function asked<T>({ at }: Bucket, name: string, answer: Promise<T>): Promise<T> {
  try {
    return await answer;
  } catch (cause) {
    const why = cause instanceof Error ? [cause.name, cause.message].filter((word) => word !== 'Error').join(': ') : '';
    throw new LockstepError('unavailable', `${name === '' ? at : `${at}/${name}`} can't be used: ${why}`, { cause });
  }
}

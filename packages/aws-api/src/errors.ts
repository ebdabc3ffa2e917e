import { LockstepError } from '@lockstep/contract/errors';

/** Maximum length of the part of an error message that comes from AWS. */
const awsMessageLengthMax = 500;

/** The settings that an error tells the operator to check. */
export interface AwsErrorAdvice {
  /** Where the credentials are set, such as `config/root`. */
  readonly configPath: string;
  readonly endpointFields: string;
}

/**
 * Converts an error of the SDK. Throttling becomes `rate-limited`, another rejection `failed-precondition`, and any
 * other failure `unavailable`. A `LockstepError` is returned as it is.
 *
 * @param action - Completes "cannot", as in `delete the IAM user "ann"`.
 */
export function convertAwsError(cause: unknown, action: string, advice: AwsErrorAdvice): LockstepError {
  if (cause instanceof LockstepError) return cause;
  const [code, reason] = classify(cause, advice);
  return new LockstepError(code, `cannot ${action}: ${reason}`, { cause });
}

/** Returns the code of an error response from AWS, such as `NoSuchEntity`, or undefined for any other error. */
export function findAwsErrorCode(error: unknown): string | undefined {
  if (error instanceof LockstepError) return findAwsErrorCode(error.cause);
  const isResponse = error instanceof Error && '$fault' in error && /^\w{1,64}$/.test(error.name);
  return isResponse ? error.name.replace(/Exception$/, '') : undefined;
}

function classify(
  error: unknown,
  { configPath, endpointFields }: AwsErrorAdvice,
): readonly [LockstepError['code'], string] {
  const code = findAwsErrorCode(error);
  if (error instanceof Error && error.name === 'CredentialsProviderError')
    return ['failed-precondition', `the node has no AWS credentials; set access_key and secret_key in ${configPath}`];
  if (code === undefined || !(error instanceof Error))
    return ['unavailable', `AWS did not return a valid response; check ${endpointFields}`];
  if (/Throttl|^RequestLimitExceeded$|^TooManyRequests$|^PriorRequestNotComplete$/.test(code))
    return ['rate-limited', 'AWS is throttling requests; retry later'];
  // The message of these errors can quote the signed request.
  if (/Signature|Token/.test(code))
    return ['failed-precondition', `AWS returned ${code}; check the access key and the region in ${configPath}`];
  const message = error.message.slice(0, awsMessageLengthMax).replaceAll(/[^ -~]/g, ' ');
  const isRejected = '$fault' in error && error.$fault === 'client';
  return [isRejected ? 'failed-precondition' : 'unavailable', `AWS returned ${code}: ${message}`];
}

import { findAwsErrorCode } from '@lockstep/aws-api/errors';
import type { IamClient } from '@lockstep/aws-api/sdk';
import type { Call } from '@lockstep/contract/engine';
import { ignoreMissing, withAwsErrors } from './aws-errors.ts';
import { openIam } from './clients.ts';
import { getRootConfig } from './records.ts';

/** Deletes an IAM user with everything that it has gained. Succeeds if the user does not exist. */
export async function deleteUser(call: Call, UserName: string): Promise<void> {
  await withAwsErrors(`delete the IAM user "${UserName}"`, async () => {
    const iam = await openIam(call, getRootConfig(call.state));
    await ignoreMissing(deleteWithAttachments(iam, UserName));
  });
}

async function deleteWithAttachments(iam: IamClient, UserName: string): Promise<void> {
  const user = { UserName };
  // The keys go first, so that the holder loses access even if a later call fails.
  await removeEach((await iam.listAccessKeys(user)).AccessKeyMetadata, ({ AccessKeyId }) =>
    iam.deleteAccessKey({ UserName, AccessKeyId }),
  );
  await removeEach((await iam.listAttachedUserPolicies(user)).AttachedPolicies, ({ PolicyArn }) =>
    iam.detachUserPolicy({ UserName, PolicyArn }),
  );
  await removeEach((await iam.listUserPolicies(user)).PolicyNames, (PolicyName) =>
    iam.deleteUserPolicy({ UserName, PolicyName }),
  );
  await removeEach((await iam.listGroupsForUser(user)).Groups, ({ GroupName }) =>
    iam.removeUserFromGroup({ UserName, GroupName }),
  );
  try {
    await iam.deleteUser(user);
  } catch (error) {
    if (findAwsErrorCode(error) !== 'DeleteConflict') throw error;
    const failure = await removeOtherCredentials(iam, UserName);
    await iam.deleteUser(user).catch((again: unknown) => {
      throw findAwsErrorCode(again) === 'DeleteConflict' ? (failure ?? again) : again;
    });
  }
}

/**
 * Removes the credentials that the user's holder may have added. An IAM policy that was written for Vault does not
 * allow these calls, so they are made only if needed, and one that fails does not prevent the others.
 *
 * @returns The first error, if any.
 */
async function removeOtherCredentials(iam: IamClient, UserName: string): Promise<unknown> {
  const user = { UserName };
  const removals: readonly (() => Promise<unknown>)[] = [
    () => iam.deleteLoginProfile(user),
    async () =>
      removeEach((await iam.listMFADevices(user)).MFADevices, ({ SerialNumber }) =>
        iam.deactivateMFADevice({ UserName, SerialNumber }),
      ),
    async () =>
      removeEach((await iam.listSigningCertificates(user)).Certificates, ({ CertificateId }) =>
        iam.deleteSigningCertificate({ UserName, CertificateId }),
      ),
    async () =>
      removeEach((await iam.listSSHPublicKeys(user)).SSHPublicKeys, ({ SSHPublicKeyId }) =>
        iam.deleteSSHPublicKey({ UserName, SSHPublicKeyId }),
      ),
    async () =>
      removeEach(
        (await iam.listServiceSpecificCredentials(user)).ServiceSpecificCredentials,
        ({ ServiceSpecificCredentialId }) =>
          iam.deleteServiceSpecificCredential({ UserName, ServiceSpecificCredentialId }),
      ),
  ];
  const errors: unknown[] = [];
  for (const remove of removals) await ignoreMissing(remove()).catch((error: unknown) => errors.push(error));
  return errors[0];
}

/** Handles one page of a list. If there are more, the deletion of the user fails, and its retry continues. */
async function removeEach<T>(items: readonly T[] | undefined, remove: (item: T) => Promise<unknown>): Promise<void> {
  for (const item of items ?? []) await ignoreMissing(remove(item));
}

// The events whose CI jobs may log in as a service. A job that an outsider has started can have the ref of a trusted
// branch, so a branch or an environment alone does not show who controls the job's input. A login therefore also
// compares the claim `event_name` or `pipeline_source` with the place's events. The server makes this check and not the
// derived role, so a stored role needs no rewrite.
import type { JsonObject } from '@lockstep/contract/json';
import type { ServicePlace } from '@lockstep/reports/service-reports';

/** The fact version from which every node accepts `events` in a place. */
export const jobEventsFactVersion = 15;

/** The claim that names a job's event, and the events that a place allows by default. */
const systems = {
  // Only someone with write access to the repository can cause these events.
  github: {
    claim: 'event_name',
    defaults: [
      'branch_protection_rule',
      'create',
      'delete',
      'deployment',
      'deployment_status',
      'merge_group',
      'page_build',
      'public',
      'push',
      'registry_package',
      'release',
      'repository_dispatch',
      'schedule',
      'workflow_dispatch',
    ],
  },
  // The `ref` of a merge request is its source branch, which a fork can name `main`. Its child pipelines have the same
  // `ref`, and the source `parent_pipeline`.
  gitlab: {
    claim: 'pipeline_source',
    defaults: ['api', 'chat', 'pipeline', 'push', 'schedule', 'trigger', 'web', 'webide'],
  },
} as const;

export function namesJobEvents(place: ServicePlace): boolean {
  return ('github' in place ? place.github : 'gitlab' in place ? place.gitlab : undefined)?.events !== undefined;
}

/** Returns the events that a place allows. Hosts and pods have none. */
export function listJobEvents(place: ServicePlace): readonly string[] {
  if ('github' in place) return [place.github.events ?? systems.github.defaults].flat();
  return 'gitlab' in place ? [place.gitlab.events ?? systems.gitlab.defaults].flat() : [];
}

/**
 * Returns why a service refuses a job with these verified claims, or undefined if it does not. GitHub and GitLab always
 * send the claim, so a token without it is from another issuer, and is refused only by a place that names events.
 */
export function findEventRefusal(service: string, place: ServicePlace, claims: JsonObject = {}): string | undefined {
  if (!('github' in place || 'gitlab' in place)) return undefined;
  const system = 'github' in place ? 'github' : 'gitlab';
  const { claim } = systems[system];
  const event = claims[claim];
  if (event === undefined ? !namesJobEvents(place) : listJobEvents(place).some((one) => one === event))
    return undefined;
  return `service "${service}" does not allow a job whose ${claim} is ${JSON.stringify(event) ?? 'missing'}; add it to runs_on.${system}.events`;
}

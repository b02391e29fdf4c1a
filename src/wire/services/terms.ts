import { type ClusterId, isClusterId } from "../../model/names.ts";
import type { ServiceRecord } from "../../model/record.ts";
import { MAX_TERM, MAX_WITNESSES, type TermClaim } from "../../model/term.ts";
import { checkCount, checkInteger, type FieldError } from "../checks.ts";
import type { ServicePayload } from "../gen/gossip_pb.js";

type TermFields = Pick<ServiceRecord, "claim" | "followed">;

export function termsToWire({ claim, followed }: TermFields) {
  const toWire = ({ term, isCleared }: TermClaim) => ({ term: BigInt(term), cleared: isCleared === true });
  return {
    ...(claim && { claim: toWire(claim) }),
    ...(followed && {
      followed: { ...toWire(followed), cluster: followed.cluster, via: [...(followed.via ?? [])] },
    }),
  };
}

/** The result must be checked with {@link checkTerms}. */
export function termsFromWire({ claim, followed }: ServicePayload): TermFields {
  const fromWire = ({ term, cleared }: { readonly term: bigint; readonly cleared: boolean }): TermClaim =>
    cleared ? { term: Number(term), isCleared: true } : { term: Number(term) };
  return {
    ...(claim && { claim: fromWire(claim) }),
    ...(followed && {
      followed: {
        ...fromWire(followed),
        cluster: followed.cluster as ClusterId,
        ...(followed.via.length > 0 && { via: followed.via as ClusterId[] }),
      },
    }),
  };
}

export function checkTerms(invalid: FieldError, { claim, followed }: TermFields): void {
  if (claim !== undefined) checkInteger(invalid, "claim.term", claim.term, 0, MAX_TERM);
  if (followed === undefined) return;
  const { term, cluster, via = [] } = followed;
  checkInteger(invalid, "followed.term", term, 1, MAX_TERM);
  checkCount(invalid, "followed.via", via.length, MAX_WITNESSES);
  for (const id of [cluster, ...via]) if (!isClusterId(id)) throw invalid("followed", "cluster ids", id);
}

// Replaces Kafka's error codes in the messages of a node with plain words.

import { words } from "./format";

/** A code as the node writes it, as in "NON_EMPTY_GROUP (68)". After a colon, the node explains the code itself. */
const CODE = /\b([A-Z]+(?:_[A-Z]+)+) \(-?\d+\)(: )?/g;

/** The first pattern that matches the name of a code explains it. */
const MEANINGS: [RegExp, string][] = [
  [/NON_EMPTY_GROUP|UNKNOWN_MEMBER_ID|GROUP_SUBSCRIBED/, "the group has members. Stop its consumers first"],
  [/REBALANCE_IN/, "the group is rebalancing. Try again"],
  [/NOT_FOUND|UNKNOWN_TOPIC/, "it does not exist"],
  [/AUTHORIZATION_FAILED/, "you lack the permission. Ask an administrator for an ACL"],
  [/COORDINATOR/, "its coordinator is unavailable. Try again, or see the overview"],
  [/NOT_CONTROLLER/, "the controller is unavailable. Try again, or see the overview"],
  [/LEADER|OFFSET_NOT_AVAILABLE/, "the partition has no leader now. Try again, or see the overview"],
  [/NOT_ENOUGH_REPLICAS/, "too few replicas are in sync. See the overview"],
  [/TIMED_OUT/, "a node did not answer in time. Try again, or see the overview"],
  [/TOO_LARGE/, "the record is larger than the topic's max.message.bytes"],
  [/STORAGE_ERROR/, "a disk is full or has failed. See the overview"],
  [/OFFSET_OUT_OF_RANGE/, "the partition does not have this offset"],
];

/** Returns a message with the meaning of each code. The name of the code stays in brackets, so that it can be looked up. */
export function explained(message: string): string {
  return message.replace(CODE, (_, name: string, hasExplanation) => {
    if (hasExplanation) return "";
    const meaning = MEANINGS.find(([pattern]) => pattern.test(name))?.[1] ?? words(name);
    return `${meaning} (${name})`;
  });
}

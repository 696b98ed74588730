mod by_entity;
mod ledger;

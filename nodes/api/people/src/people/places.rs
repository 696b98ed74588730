//! The tree of places, from the district down to buildings, and who lives in them.

use access::{Caller, Right};
use authorization::caller::current;
use authorization::enforcement::require_column;
use authorization::residents::finds;
use authorization::write_scope::outside;
use handlers::paging;
use handlers::paging::Page;
use handlers::query::cell;
use proto::hearth::{
    FindPeopleResponse, ListPlacesRequest, ListPlacesResponse, ListResidentsRequest, PersonHome,
    Place,
};
use schema::Class;
use schema::regions::{is_community, region_prefix};
use schema::table::Cell;
use state::State;
use std::collections::{BTreeMap, BTreeSet};
use tonic::Status;

const PLACES_MAX: usize = 1_000;
/// A page ends early when its outlines have more.
const OUTLINE_BYTES_MAX: usize = 3 << 20;
const DISTRICT_DIGITS: usize = 6;
const STREET_DIGITS: usize = 9;
const KINDS: [&str; 5] = ["district", "street", "community", "grid", "building"];

/// A kind and a code.
type Node = (&'static str, String);

/// The regions and grids that a caller sees.
struct Tree<'a> {
    state: &'a State,
    caller: &'a Caller,
    /// Each with its parent, if the caller sees that.
    parents: BTreeMap<Node, Option<Node>>,
}

impl<'a> Tree<'a> {
    fn new(state: &'a State, caller: &'a Caller) -> Self {
        let (rows, mut tree) = (state.rows(), Self { state, caller, parents: BTreeMap::new() });
        let named = rows.after("building", "").filter_map(|row| row.text_at(1));
        let named = named.filter_map(|grid| std::str::from_utf8(grid).ok());
        for grid in named.chain(rows.keys("grid")).collect::<BTreeSet<_>>() {
            let Some(community) = state.homes().region_of_grid(grid) else { continue };
            let community = region(community);
            if tree.add(&community) && rows.has("grid", grid.as_bytes()) {
                tree.parents.insert(("grid", grid.to_owned()), Some(community));
            }
        }
        // A published list has the regions of a whole province.
        let has_homes = rows.count("building") + rows.count("grid") > 0;
        let today = state.zone().day(state.clock_us());
        for code in rows.keys("region").filter(|code| rows.regions().current(code) == *code) {
            let node = region(code);
            let mut above = std::iter::successors(tree.parent(&node), |it| tree.parent(it));
            let is_own = !has_homes || above.any(|it| tree.parents.contains_key(&it));
            let has_ended = matches!(cell(state, "region", code, "valid_to"), Cell::Date(last) if i64::from(last) < today);
            if is_own && !has_ended && region_prefix(code).len() >= DISTRICT_DIGITS {
                tree.add(&node);
            }
        }
        tree
    }

    fn parent(&self, (kind, code): &Node) -> Option<Node> {
        let regions = self.state.rows().regions();
        match *kind {
            "community" => Some(region(&regions.street(code)?)).filter(|it| it.0 != "community"),
            "street" => {
                let scopes = regions.scopes(code);
                let district = scopes.iter().find(|scope| scope.len() == DISTRICT_DIGITS)?;
                Some(("district", format!("{district:0<12}")))
            }
            _ => None,
        }
    }

    /// Adds a region with those above it. Returns whether the caller sees it.
    fn add(&mut self, node: &Node) -> bool {
        if self.parents.contains_key(node) {
            return true;
        }
        if !self.caller.sees_region(region_prefix(&node.1)) {
            return false;
        }
        let parent = self.parent(node).filter(|parent| self.add(parent));
        self.parents.insert(node.clone(), parent);
        true
    }

    fn below(&self, parent: Option<&Node>) -> Vec<Node> {
        let known = self.parents.iter().filter(|(_, above)| above.as_ref() == parent);
        let mut nodes: Vec<Node> = known.map(|(node, _)| node.clone()).collect();
        let Some((kind, code)) = parent else { return nodes };
        let (homes, rows) = (self.state.homes(), self.state.rows());
        // Without grids a building names its region, perhaps by a former code.
        let formers = rows.regions().scopes(code).into_iter().filter(|it| is_community(it));
        let names: BTreeSet<&str> = formers.filter(|_| *kind == "community").collect();
        for name in names.into_iter().chain([code.as_str()]).collect::<BTreeSet<_>>() {
            if (*kind == "grid") == rows.has("grid", name.as_bytes()) {
                let buildings = homes.buildings_of_grid(name).into_iter();
                nodes.extend(buildings.map(|id| ("building", id.to_owned())));
            }
        }
        nodes
    }

    /// From the caller's highest place down to this one.
    fn path(&self, kind: &str, code: &str) -> Result<Vec<Node>, Status> {
        let kind = KINDS.into_iter().find(|it| *it == kind);
        let kind = kind.ok_or_else(|| {
            Status::invalid_argument(format!("a place's kind is one of {}", KINDS.join(", ")))
        })?;
        let unknown = || Status::not_found(outside(self.caller, &format!("this {kind}")));
        let mut path = vec![(kind, code.to_owned())];
        if kind == "building" {
            let rows = self.state.rows();
            let grid = rows.text("building", code, "grid_id").ok_or_else(unknown)?;
            let is_grid = rows.has("grid", grid.as_bytes());
            path.push(if is_grid {
                ("grid", grid.to_owned())
            } else {
                region(rows.regions().current(grid))
            });
        }
        while let Some(parent) =
            path.last().and_then(|it| self.parents.get(it)).ok_or_else(unknown)?
        {
            path.push(parent.clone());
        }
        path.reverse();
        Ok(path)
    }

    fn buildings(&self, node: &Node) -> Vec<String> {
        if node.0 == "building" {
            return vec![node.1.clone()];
        }
        self.below(Some(node)).iter().flat_map(|it| self.buildings(it)).collect()
    }

    fn residents(&self, buildings: &[String]) -> Vec<&'a str> {
        let all = buildings.iter().flat_map(|it| self.state.population().of_building(it));
        all.filter(|key| finds(self.state, self.caller, key)).collect()
    }

    fn message(&self, node: &Node, with_outline: bool) -> Place {
        let (state, (kind, code)) = (self.state, node);
        let text = |table, column| state.rows().text(table, code, column).unwrap_or_default();
        let mut place = Place { kind: (*kind).to_owned(), code: code.clone(), ..Place::default() };
        if !matches!(*kind, "grid" | "building") {
            let outline = if with_outline { text("region_outline", "geojson") } else { "" };
            let [lon, lat] = ["lon", "lat"].map(|it| cell(state, "region", code, it).as_number());
            let (name, outline) = (
                text("region", "name").to_owned(),
                super::outlines::thinned(outline).unwrap_or_default(),
            );
            return Place { name, outline, lon, lat, region: code.clone(), ..place };
        }
        let buildings = self.buildings(node);
        if *kind == "building" {
            place = building(state, code);
        } else {
            let middle = |column| {
                let cells = buildings.iter().map(|it| cell(state, "building", it, column));
                let known: Vec<f64> = cells.filter_map(|cell| cell.as_number()).collect();
                (!known.is_empty()).then(|| known.iter().sum::<f64>() / known.len() as f64)
            };
            (place.lon, place.lat) = (middle("lon"), middle("lat"));
            state.homes().region_of_grid(code).unwrap_or_default().clone_into(&mut place.region);
        }
        if self.caller.may(Right::SeePeople).is_ok() && self.caller.class >= Class::Personal {
            let residents = self.residents(&buildings);
            let alone = residents.iter().filter(|it| state.population().lives_alone(it));
            place.living_alone = Some(alone.count() as u64);
            let unknown = residents.iter().filter(|it| {
                !state.population().lives_alone(it) && !state.population().has_housemates(it)
            });
            place.living_unknown = Some(unknown.count() as u64);
            place.residents = Some(residents.len() as u64);
        }
        place
    }
}

fn region(code: &str) -> Node {
    let kind = match region_prefix(code).len() {
        DISTRICT_DIGITS if code.len() > DISTRICT_DIGITS => "district",
        STREET_DIGITS if code.len() > STREET_DIGITS => "street",
        _ => "community",
    };
    (kind, code.to_owned())
}

/// A building without its counts. An address code of digits is no name.
pub fn building(state: &State, id: &str) -> Place {
    let name = state.rows().text("building", id, "addr_code");
    let name = name.filter(|text| !text.bytes().all(|byte| byte.is_ascii_graphic()));
    Place {
        kind: "building".to_owned(),
        code: id.to_owned(),
        name: name.unwrap_or_default().to_owned(),
        lon: cell(state, "building", id, "lon").as_number(),
        lat: cell(state, "building", id, "lat").as_number(),
        region: state.homes().region_of_building(id).unwrap_or_default().to_owned(),
        ..Place::default()
    }
}

/// A dwelling without its address and its people. Of an unknown one there are only the names of `region`.
pub fn home(state: &State, dwelling: &str, region: &str) -> PersonHome {
    let text = |table, key, column| state.rows().text(table, key, column).unwrap_or_default();
    let building = text("dwelling", dwelling, "building_id");
    let whole =
        |table, key, column| cell(state, table, key, column).as_number().map(|it| it as i64);
    let street = state.homes().street_of(region).unwrap_or_default();
    PersonHome {
        region: region.to_owned(),
        street: text("region", street, "name").to_owned(),
        community: text("region", region, "name").to_owned(),
        grid_id: text("building", building, "grid_id").to_owned(),
        building_id: building.to_owned(),
        unit: text("dwelling", dwelling, "unit_no").to_owned(),
        room: text("dwelling", dwelling, "room_no").to_owned(),
        floor: whole("dwelling", dwelling, "floor"),
        storeys: whole("building", building, "storeys"),
        lift: match cell(state, "building", building, "lift") {
            Cell::Bool(has_one) => Some(has_one),
            _ => None,
        },
        dwelling_id: dwelling.to_owned(),
        ..PersonHome::default()
    }
}

pub(super) fn list(
    state: &State,
    request: &ListPlacesRequest,
) -> Result<ListPlacesResponse, Status> {
    let caller = current();
    let tree = Tree::new(state, &caller);
    let is_top = request.kind.is_empty() && request.code.is_empty();
    let path = if is_top { Vec::new() } else { tree.path(&request.kind, &request.code)? };
    let nodes = if request.kind == "building" { Vec::new() } else { tree.below(path.last()) };
    if nodes.iter().chain(&path).any(|(kind, _)| matches!(*kind, "grid" | "building")) {
        require_column("a list of grids or buildings", ("building", "building_id"))?;
    }
    let size = paging::size(request.limit, PLACES_MAX, PLACES_MAX);
    let Page { items, left_out } = paging::after_key(nodes, &request.behind, size, |it| &it.1)?;
    let (mut page, mut bytes) = (Page { items: Vec::new(), left_out }, 0);
    for node in &items {
        if bytes > OUTLINE_BYTES_MAX {
            page.left_out += 1;
            continue;
        }
        let place = tree.message(node, request.outlines);
        bytes += place.outline.len();
        page.items.push(place);
    }
    let step = |node| tree.message(node, request.outlines && Some(node) == path.last());
    Ok(ListPlacesResponse {
        behind: page.next_cursor(|place: &Place| place.code.clone()),
        left_out: page.left_out,
        places: page.items,
        path: path.iter().map(step).collect(),
        is_empty: state.rows().count("resident") == 0,
    })
}

pub(super) fn residents(
    state: &State,
    request: &ListResidentsRequest,
) -> Result<FindPeopleResponse, Status> {
    if !KINDS[2..].contains(&request.kind.as_str()) {
        let why = "residents are listed for a community, a grid or a building";
        return Err(Status::invalid_argument(why));
    }
    let caller = current();
    let tree = Tree::new(state, &caller);
    let path = tree.path(&request.kind, &request.code)?;
    let keys = tree.residents(&path.last().map_or_default(|it| tree.buildings(it)));
    let size = paging::size(request.limit, 50, 200);
    Ok(super::page_of(state, &paging::after_key(keys, &request.behind, size, |key| key)?))
}
